//! The queue's planted bugs.

use rehearsal_sim::bug::{BugInfo, PlantedBug};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bug {
    MessageAcceptedBeforeSync,
    DeleteOnReceipt,
    DeleteNotLogged,
    ReceiveCountNotLogged,
}

impl PlantedBug for Bug {
    const ALL: &'static [Bug] = &[
        Bug::MessageAcceptedBeforeSync,
        Bug::DeleteOnReceipt,
        Bug::DeleteNotLogged,
        Bug::ReceiveCountNotLogged,
    ];

    fn info(self) -> BugInfo {
        const WRITE_AHEAD: &str = "a violation of the write-ahead rule";
        let (slug, property, sentence, source) = match self {
            Bug::MessageAcceptedBeforeSync => (
                "message-accepted-before-sync",
                "at_least_once",
                "a broker accepts a message before it is durable",
                WRITE_AHEAD,
            ),
            Bug::DeleteOnReceipt => (
                "delete-on-receipt",
                "at_least_once",
                "a consumer acknowledges a message before processing it",
                "RabbitMQ's automatic acknowledgement mode",
            ),
            Bug::DeleteNotLogged => (
                "delete-not-logged",
                "deletion_is_final",
                "deleted messages return after a broker restart",
                WRITE_AHEAD,
            ),
            Bug::ReceiveCountNotLogged => (
                "receive-count-not-logged",
                "receive_limit",
                "a broker restart resets the receive counts",
                WRITE_AHEAD,
            ),
        };
        BugInfo { slug, id: None, sentence, source, property, hunt: None }
    }
}
