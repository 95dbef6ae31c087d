//! Runs SWIM among all servers and client agents.

use rehearsal_protocols_common::swim::{self, Status, Swim};
use rehearsal_sim::protocol::{Input, NodeId};
use rehearsal_sim::time::{LocalTime, Span};

use super::{Consul, Event, Fx, Message, Role, Timer};

pub(super) fn members<'a>(fx: &Fx<'a>) -> impl Iterator<Item = NodeId> + use<'a> {
    fx.all(Role::Server).chain(fx.all(Role::Client))
}

pub(super) fn start(fx: &mut Fx<'_>) -> Swim {
    let count = members(fx).last().map_or(0, |last| last.0 + 1);
    Swim::new(fx.me(), count, fx.incarnation(), &fx.config().gossip_lan, &mut Host(fx))
}

pub(super) fn step(swim: &mut Swim, input: Input<Consul>, fx: &mut Fx<'_>) {
    match input {
        Input::Message { from, body: Message::Serf(body) } => {
            swim.receive(from, body, &mut Host(fx));
        }
        Input::Timer(Timer::Serf(timer)) => swim.timer(timer, &mut Host(fx)),
        _ => {}
    }
}

struct Host<'a, 'b>(&'a mut Fx<'b>);

impl swim::Host for Host<'_, '_> {
    fn now(&self) -> LocalTime {
        self.0.now()
    }
    fn pick(&mut self, n: u64) -> u64 {
        self.0.pick(n)
    }
    fn send(&mut self, to: NodeId, message: swim::Message) {
        self.0.send(to, Message::Serf(message));
    }
    fn arm(&mut self, timer: swim::Timer, after: Span) {
        self.0.arm(Timer::Serf(timer), after);
    }
    fn changed(&mut self, node: NodeId, status: Status, _: u32) {
        if status == Status::Dead {
            self.0.note(Event::MemberFailed(node));
        }
    }
}
