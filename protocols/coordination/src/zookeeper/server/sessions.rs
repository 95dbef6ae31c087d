//! The leader's record of session activity. It is not replicated.

use rehearsal_sim::time::{LocalTime, Span};

use crate::zookeeper::message::{Origin, SessionId};

#[derive(Debug)]
struct Session {
    id: SessionId,
    timeout: Span,
    last_active: LocalTime,
    newest_channel: u64,
}

#[derive(Debug, Default)]
pub(super) struct SessionTracker {
    /// Sorted by ID, which is the order of creation.
    sessions: Vec<Session>,
}

impl SessionTracker {
    pub(super) fn add(&mut self, id: SessionId, timeout: Span, now: LocalTime) {
        self.sessions.push(Session { id, timeout, last_active: now, newest_channel: 0 });
    }

    fn find(&mut self, id: SessionId) -> Option<&mut Session> {
        let index = self.sessions.binary_search_by_key(&id, |session| session.id).ok()?;
        Some(&mut self.sessions[index])
    }

    pub(super) fn touch(&mut self, id: SessionId, now: LocalTime) {
        if let Some(session) = self.find(id) {
            session.last_active = now;
        }
    }

    /// Touches a request's session. Returns false if the client has reconnected since, because the
    /// request would take effect after later ones.
    pub(super) fn admit(&mut self, origin: Origin, now: LocalTime) -> bool {
        self.find(origin.session).is_none_or(|session| {
            session.last_active = now;
            session.newest_channel = session.newest_channel.max(origin.channel);
            session.newest_channel == origin.channel
        })
    }

    /// Removes and returns the sessions that have timed out.
    pub(super) fn expire(&mut self, now: LocalTime) -> Vec<SessionId> {
        let is_expired = |session: &mut Session| now.since(session.last_active) > session.timeout;
        self.sessions.extract_if(.., is_expired).map(|session| session.id).collect()
    }
}
