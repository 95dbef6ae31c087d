// The ABD register: every operation queries a majority, then stores its result on a majority.
use rehearsal::essentials::*;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct State(u64, Option<u64>); // A version and a value. Values are unique, so they break ties.
message!(State);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Phase {
    Query(CallId, ReadWrite),
    Store(CallId, RegisterReply),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Replica {
    state: State,
    rpc: Requests<State, Phase>,
}

impl Protocol for Replica {
    declare!("abd", Service = RegisterService, Message = Rpc<State>, Timer = Retry, Record = State);

    fn boot(boot: Boot<'_, Self>, fx: &mut Effects<'_, Self>) -> Self {
        Replica { state: recover(boot.disk, fx).pop().unwrap_or_default(), rpc: Requests::new() }
    }

    fn step(&mut self, input: Input<Self>, fx: &mut Effects<'_, Self>) {
        match self.rpc.receive(input, fx) {
            Received::Call(id, op) => self.rpc.majority(Peer, self.state, Phase::Query(id, op), fx),
            Received::Request(from, id, offered) => {
                self.state = self.state.max(offered);
                fx.append(self.state);
                fx.send_synced(from, Rpc::Response(id, self.state));
            }
            Received::Quorum(Phase::Query(id, op), states) => {
                let State(version, old) = states.into_values().max().unwrap();
                let (new, reply) = RegisterService::apply(&old, &op);
                let version = if op == ReadWrite::Read { version } else { version + 1 };
                self.rpc.majority(Peer, State(version, new), Phase::Store(id, reply), fx);
            }
            Received::Quorum(Phase::Store(id, reply), _) => fx.reply(id, reply),
            _ => {}
        }
    }
}

#[test]
fn the_register_is_linearizable() {
    Scenarios::of::<Replica>().role("peers", 1..=5).check();
}

mod exhaustive;
