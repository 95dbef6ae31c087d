//! A Flink worker.

use rehearsal_protocols_messaging::kafka::ClientInput;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::Deployment;
use super::channel::{Channel, ChannelId};
use super::subtask::Subtask;
use crate::pipeline::clients::Clients;
use crate::pipeline::job::Processor;
use crate::pipeline::{Application, Fx, Message, Role, Timer};

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct TaskManager {
    clients: Clients,
    processor: Processor,
    attempt: u64,
    subtasks: SortedMap<usize, Subtask>,
}

impl TaskManager {
    fn deploy(&mut self, deployment: &Deployment, fx: &mut Fx<'_>) {
        self.cancel(fx);
        self.attempt = deployment.attempt;
        for (index, worker) in deployment.workers.iter().enumerate() {
            if *worker == (fx.me(), fx.incarnation()) {
                self.subtasks
                    .insert(index, Subtask::restore(deployment, index, &mut self.clients, fx));
            }
        }
    }

    fn cancel(&mut self, fx: &mut Fx<'_>) {
        self.subtasks.clear();
        self.clients.close_all(fx);
    }

    fn channel(&mut self, id: ChannelId) -> Option<&mut Channel> {
        let subtask = self.subtasks.get_mut(&id.to).filter(|_| id.attempt == self.attempt)?;
        subtask.channels.get_mut(id.from)
    }

    fn is_recovering(&self) -> bool {
        self.subtasks.values().any(|subtask| subtask.sink.is_recovering())
    }

    pub(crate) fn status(&self) -> &'static str {
        if self.subtasks.is_empty() {
            "waiting"
        } else if self.is_recovering() {
            "restoring"
        } else {
            "running"
        }
    }

    pub(crate) fn view(&self, view: &mut View) {
        view.field("subtasks", format_args!("{:?}", Vec::from_iter(self.subtasks.keys())));
        view.field(
            "rows",
            self.subtasks.values().map(|subtask| subtask.aggregator.entries()).sum::<usize>(),
        );
    }
}

impl Application for TaskManager {
    fn on_kafka(&mut self, input: &ClientInput, fx: &mut Fx<'_>) {
        self.clients.step(input, fx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        match message {
            Message::Ping { oldest } => {
                if self.attempt < oldest {
                    self.cancel(fx);
                }
                fx.send(from, Message::Pong { incarnation: fx.incarnation() });
            }
            Message::Deploy(deployment) => {
                let attempt = deployment.attempt;
                if attempt > self.attempt {
                    self.deploy(&deployment, fx);
                }
                if self.subtasks.is_empty() || attempt < self.attempt {
                    fx.send(from, Message::TaskFailed { attempt });
                } else if !self.is_recovering() {
                    fx.send(from, Message::Running { attempt });
                }
            }
            Message::TriggerCheckpoint { attempt, .. } if self.subtasks.is_empty() => {
                fx.send(from, Message::TaskFailed { attempt });
            }
            Message::TriggerCheckpoint { attempt, checkpoint } if attempt == self.attempt => {
                self.subtasks.values_mut().for_each(|subtask| subtask.trigger(checkpoint, fx));
            }
            Message::CheckpointComplete { attempt, checkpoint } if attempt == self.attempt => {
                for subtask in self.subtasks.values_mut() {
                    subtask.sink.commit(checkpoint, &mut self.clients, fx);
                }
            }
            Message::Data { channel, sequence, element } => {
                if let Some(channel) = self.channel(channel) {
                    channel.on_data(sequence, element, fx);
                }
            }
            Message::Credit { channel, consumed } => {
                if let Some(channel) = self.channel(channel) {
                    channel.on_credit(consumed);
                }
            }
            _ => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, fx: &mut Fx<'_>) {
        match timer {
            Timer::JobWork => self.processor.is_busy = false,
            _ => self.subtasks.values_mut().for_each(|subtask| subtask.tick(fx)),
        }
    }

    fn advance(&mut self, fx: &mut Fx<'_>) {
        for subtask in self.subtasks.values_mut() {
            subtask.sink.advance(&mut self.clients, fx);
            subtask.read(&mut self.clients, fx);
        }
        while !self.processor.is_busy && !self.is_recovering() {
            let counts = self
                .subtasks
                .values_mut()
                .filter_map(|subtask| subtask.process(&mut self.clients, fx));
            let Some(records) = counts.reduce(|a, b| a + b) else { break };
            self.processor.charge(fx.config().job.cost, records, fx);
        }
        if self.subtasks.values().any(|subtask| subtask.sink.has_failed(&self.clients)) {
            self.cancel(fx);
            for manager in fx.all(Role::Coordinator) {
                fx.send(manager, Message::TaskFailed { attempt: self.attempt });
            }
        }
    }
}
