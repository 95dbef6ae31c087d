//! Translates an execution into script commands.

use super::node::Envelope;
use super::transitions::Action;
use super::{Model, Successors};
use crate::simulation::verdict::LINEARIZABLE;
use rehearsal_core::hash::Map;

impl Model<'_> {
    /// Returns the script commands for each step along a path of encoded states, followed by those
    /// for the step that violates a property from the last state.
    pub fn commands(&mut self, path: &[&[u8]]) -> Vec<Vec<String>> {
        let mut out = Successors::default();
        let (mut steps, mut in_flight) = (Vec::new(), Vec::new());
        let mut sent = Map::<_, u32>::default();
        for (index, state) in path.iter().enumerate() {
            self.expand(state, &mut out);
            let action = match path.get(index + 1) {
                Some(next) => out.states().position(|one| one == *next).map(|at| out.edges[at].0),
                None => out.violation.map(|(.., action)| action),
            };
            let action = action.expect("the path leads to a violation");
            let mut commands = self.commands_of(action, &mut in_flight);
            if let Some((_, LINEARIZABLE)) = out.violation() {
                commands.push(format!("check {LINEARIZABLE}"));
            }
            steps.push(commands);
            self.transitions.repeat(action, &mut out);
            let env = self.host.env();
            for &message in &out.sent {
                let Envelope { from, to, kind, .. } = self.nodes.envelopes[message];
                let nth = sent.entry((from, to, kind)).or_default();
                *nth += 1;
                let (from, to, kind) = (env.name(from), env.name(to), env.metadata.messages[kind]);
                in_flight.push((message, format!("{from}->{to} {kind}#{nth}")));
            }
        }
        steps
    }

    /// Translates one action. `in_flight` has each message's interned ID and script name, oldest
    /// first.
    fn commands_of(&self, action: Action, in_flight: &mut Vec<(u32, String)>) -> Vec<String> {
        let env = self.host.env();
        let names = &env.compiled.names;
        let oldest = |id| {
            in_flight.iter().position(|(other, _)| *other == id).expect("the message is in flight")
        };
        vec![match action {
            Action::Boot => "boot".to_owned(),
            Action::Call(call) => {
                let operation = env.metadata.operations[call.kind];
                format!("call {} {operation} k{}", env.name(call.node), call.key)
            }
            Action::Deliver(id) => format!("deliver {}", in_flight.remove(oldest(id)).1),
            Action::Drop(id) => format!("drop {}", in_flight.remove(oldest(id)).1),
            Action::Duplicate(id) => {
                let (_, address) = &in_flight[oldest(id)];
                return vec![format!("duplicate {address}"), format!("deliver {address}")];
            }
            Action::Sync(node) => format!("sync-once {}", names[node]),
            Action::Fire(node, id) => format!("fire {} {}", names[node], self.host.timer_name(id)),
            Action::Crash(node) => format!("crash {}", names[node]),
            Action::Restart(node) => format!("restart {}", names[node]),
        }]
    }
}
