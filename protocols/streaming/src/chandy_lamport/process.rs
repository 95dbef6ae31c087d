//! A process of the Chandy-Lamport algorithm. The first `impl` block has the marker rules, and the
//! other two have the payments and the reliable delivery that they run on.

use rehearsal_sim::history::CallId;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::channel::Channel;
use super::{Bug, Cut, Event, Fx, Message, Money, Role, Surplus, Timer, Transport};
use crate::compat::debug_as;

/// The state of a process. All of it is written to disk before a step's messages are sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Process {
    /// The number of events reported to the invariant checkers so far.
    events: u64,
    /// The money that the process holds. This is the application state that a snapshot records.
    balance: u64,
    /// The number of payments sent to each peer.
    payments: SortedMap<NodeId, u64>,
    /// The sequence numbers and retransmission queues of the connection to each peer.
    channels: SortedMap<NodeId, Channel>,
    /// The snapshots for which this process is still recording incoming channels.
    parts: SortedMap<Cut, LocalSnapshot>,
    /// For each initiator, the latest snapshot for which this process has recorded its state.
    newest: SortedMap<NodeId, u64>,
    /// The incomplete snapshots that this process initiated, by number.
    begun: SortedMap<u64, InitiatedSnapshot>,
}

/// One process's share of a snapshot.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct LocalSnapshot {
    /// The recorded balance, plus the money in flight on the channels that are fully recorded.
    money: u64,
    /// The incoming channels whose marker has not arrived, each with the payments that it has
    /// delivered since the state was recorded.
    open: SortedMap<NodeId, Vec<Money>>,
}

debug_as!("Part" for LocalSnapshot { money, open });

/// The initiator's record of a snapshot for which it is collecting reports.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct InitiatedSnapshot {
    /// The client call to answer, or `None` if the initiator has restarted since the call.
    call: Option<CallId>,
    /// The money that each process has reported.
    reports: SortedMap<NodeId, u64>,
}

debug_as!("Begun" for InitiatedSnapshot { call, reports });

/// The outputs of one step, which are held back until the new state is on disk.
#[derive(Default)]
struct DeferredEffects {
    events: Vec<Event>,
    messages: Vec<(NodeId, Message)>,
    replies: Vec<(CallId, Surplus)>,
}

/// The snapshot algorithm.
impl Process {
    /// Starts a snapshot on behalf of a client, with this process as the initiator.
    pub(super) fn initiate_snapshot(&mut self, call: CallId, fx: &mut Fx<'_>) {
        let mut deferred = DeferredEffects::default();
        let number = self.newest.get(&fx.me()).copied().unwrap_or(0) + 1;
        self.begun
            .insert(number, InitiatedSnapshot { call: Some(call), ..InitiatedSnapshot::default() });
        self.record_state(Cut { initiator: fx.me(), number }, &mut deferred, fx);
        self.persist_and_release(deferred, fx);
    }

    /// The marker-sending rule (section 3.1): records the local state, and sends a marker on every
    /// outgoing channel before any further message. Also starts recording all incoming channels.
    fn record_state(&mut self, cut: Cut, deferred: &mut DeferredEffects, fx: &mut Fx<'_>) {
        let (channels, count) = (&fx.config().channels, fx.all(Role::Process).count());
        fx.count("snapshots_overlap", u64::from(!self.parts.is_empty()));
        self.newest.insert(cut.initiator, cut.number);
        let open = channels
            .predecessors(fx.me(), count)
            .into_iter()
            .map(|from| (from, Vec::new()))
            .collect();
        self.parts.insert(cut, LocalSnapshot { money: self.balance, open });
        deferred.events.push(Event::StateRecorded { cut, balance: self.balance });
        mutant!(fx, Bug::PaysBeforeMarkers, (), self.pay(deferred, fx));
        for to in channels.successors(fx.me(), count) {
            fx.count("markers", 1);
            self.send(to, |sequence| Message::Marker(sequence, cut), deferred, fx);
        }
        self.report_if_complete(cut, deferred, fx);
    }

    /// The marker-receiving rule (section 3.1). The first marker of a snapshot makes the process
    /// record its state, so the channel that carried it is recorded as empty. A later marker ends
    /// the recording of its channel.
    fn on_marker(
        &mut self,
        from: NodeId,
        cut: Cut,
        deferred: &mut DeferredEffects,
        fx: &mut Fx<'_>,
    ) {
        let is_first_marker =
            self.newest.get(&cut.initiator).is_none_or(|newest| *newest < cut.number);
        if is_first_marker {
            self.record_state(cut, deferred, fx);
        } else if mutant!(fx, Bug::SecondMarkerIgnored, false, true) {
            return;
        }
        for cut in self.snapshots_matching(cut, fx) {
            self.finish_channel(from, cut, deferred, fx);
        }
    }

    /// Receives a payment, and records it as in flight for every snapshot that is still recording
    /// its channel.
    fn on_payment(
        &mut self,
        from: NodeId,
        money: Money,
        deferred: &mut DeferredEffects,
        fx: &Fx<'_>,
    ) {
        self.balance += money.amount;
        deferred.events.push(Event::Received { from, money });
        for recorded in self.parts.values_mut().filter_map(|part| part.open.get_mut(&from)) {
            mutant!(fx, Bug::ChannelNotRecorded, recorded.push(money), ());
        }
    }

    /// Stops recording the channel from `from`. Its recorded state is the payments that it
    /// delivered between this process recording its state and the marker's arrival.
    fn finish_channel(
        &mut self,
        from: NodeId,
        cut: Cut,
        deferred: &mut DeferredEffects,
        fx: &mut Fx<'_>,
    ) {
        let part = self.parts.get_mut(&cut).expect("the snapshot is in progress");
        let Some(payments) = part.open.remove(&from) else { return };
        let in_flight = payments.iter().map(|money| money.amount).sum();
        part.money += in_flight;
        fx.count("money_in_channels", in_flight);
        fx.count("channel_not_empty", u64::from(in_flight > 0));
        deferred.events.push(Event::ChannelRecorded { cut, from, payments });
        self.report_if_complete(cut, deferred, fx);
    }

    /// Reports this process's share of a snapshot to the initiator, once a marker has arrived on
    /// every incoming channel (termination, section 3.2).
    fn report_if_complete(&mut self, cut: Cut, deferred: &mut DeferredEffects, fx: &mut Fx<'_>) {
        if self.parts.get(&cut).is_none_or(|part| !part.open.is_empty()) {
            return;
        }
        let LocalSnapshot { money, .. } = self.parts.remove(&cut).expect("checked above");
        if cut.initiator == fx.me() {
            self.on_report(fx.me(), cut, money, deferred, fx);
        } else {
            self.send(
                cut.initiator,
                |sequence| Message::Report(sequence, cut, money),
                deferred,
                fx,
            );
        }
    }

    /// Collects a report at the initiator. The snapshot is complete when all processes have
    /// reported.
    fn on_report(
        &mut self,
        from: NodeId,
        cut: Cut,
        money: u64,
        deferred: &mut DeferredEffects,
        fx: &mut Fx<'_>,
    ) {
        let Some(begun) = self.begun.get_mut(&cut.number) else { return };
        begun.reports.insert(from, money);
        let all = fx.all(Role::Process).count();
        if begun.reports.len() < mutant!(fx, Bug::SnapshotWithoutOne, all, all - 1) {
            return;
        }
        let InitiatedSnapshot { call, reports } =
            self.begun.remove(&cut.number).expect("found above");
        let total = reports.values().sum();
        fx.count("snapshots", 1);
        deferred.events.push(Event::Complete { cut, total });
        let true_total: u64 =
            fx.all(Role::Process).map(|node| fx.config().initial_balance(node)).sum();
        let surplus = Surplus(total.cast_signed() - true_total.cast_signed());
        deferred.replies.extend(call.map(|call| (call, surplus)));
    }

    /// Returns the snapshots in progress that a marker applies to. Without the planted bug, that is
    /// only the marker's own snapshot.
    fn snapshots_matching(&self, marker: Cut, fx: &Fx<'_>) -> Vec<Cut> {
        let matches = |cut: &Cut| mutant!(fx, Bug::MarkersLookAlike, *cut == marker, true);
        self.parts.keys().copied().filter(matches).collect()
    }
}

/// The application whose state is recorded.
impl Process {
    pub(super) fn on_pay(&mut self, fx: &mut Fx<'_>) {
        let mut deferred = DeferredEffects::default();
        self.pay(&mut deferred, fx);
        fx.arm(Timer::Pay, fx.config().pause);
        self.persist_and_release(deferred, fx);
    }

    /// Pays a random neighbour a random amount, up to a quarter of the balance.
    fn pay(&mut self, deferred: &mut DeferredEffects, fx: &mut Fx<'_>) {
        let others = fx.config().channels.successors(fx.me(), fx.all(Role::Process).count());
        if self.balance == 0 || others.is_empty() {
            return;
        }
        let to = usize::try_from(fx.pick(others.len() as u64)).expect("an index fits in a usize");
        let (to, amount) = (others[to], 1 + fx.pick(self.balance.div_ceil(4)));
        self.balance -= amount;
        fx.count("payments", 1);
        let number = self.payments.entry(to).or_default();
        *number += 1;
        let money = Money { number: *number, amount };
        deferred.events.push(Event::Paid { to, money });
        self.send(to, |sequence| Message::Payment(sequence, money), deferred, fx);
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("balance", self.balance);
        view.field("recording", self.parts.len());
        view.field("begun", self.begun.len());
    }
}

/// Reliable delivery and crash recovery, both of which the paper takes for granted.
impl Process {
    /// Handles a message from the network: acknowledges it, and delivers all messages of its
    /// channel that are next in sequence.
    pub(super) fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        let mut deferred = DeferredEffects::default();
        let sequence = match message {
            Message::Payment(sequence, _)
            | Message::Marker(sequence, _)
            | Message::Report(sequence, ..) => sequence,
            Message::Heard(upto) => {
                // An acknowledgement needs no disk write: if a crash undoes it, the messages are
                // merely retransmitted.
                self.channels.entry(from).or_default().acknowledge(upto);
                return;
            }
        };
        if fx.config().transport == Transport::Network {
            self.deliver(from, message, &mut deferred, fx);
            return self.persist_and_release(deferred, fx);
        }
        mutant!(fx, Bug::MarkerOvertakes, (), {
            if let Message::Marker(..) = message {
                self.deliver(from, message, &mut deferred, fx);
            }
        });
        let (ready, acknowledged) =
            self.channels.entry(from).or_default().receive(sequence, message);
        fx.count("came_early", u64::from(sequence > acknowledged));
        deferred.messages.push((from, Message::Heard(acknowledged)));
        for message in ready {
            self.deliver(from, message, &mut deferred, fx);
        }
        self.persist_and_release(deferred, fx);
    }

    /// Handles a message that its channel has delivered in order.
    fn deliver(
        &mut self,
        from: NodeId,
        message: Message,
        deferred: &mut DeferredEffects,
        fx: &mut Fx<'_>,
    ) {
        match message {
            Message::Payment(_, money) => self.on_payment(from, money, deferred, fx),
            Message::Marker(_, cut) => self.on_marker(from, cut, deferred, fx),
            Message::Report(_, cut, money) => self.on_report(from, cut, money, deferred, fx),
            Message::Heard(_) => {}
        }
    }

    /// Queues a message, which `message` builds from its sequence number.
    fn send(
        &mut self,
        to: NodeId,
        message: impl FnOnce(u64) -> Message,
        deferred: &mut DeferredEffects,
        fx: &Fx<'_>,
    ) {
        let message = match fx.config().transport {
            Transport::Numbered => self.channels.entry(to).or_default().send(message),
            Transport::Network => message(0),
        };
        deferred.messages.push((to, message));
    }

    pub(super) fn on_resend(&mut self, fx: &mut Fx<'_>) {
        let mut deferred = DeferredEffects::default();
        self.retransmit(false, &mut deferred);
        fx.count("sent_again", deferred.messages.len() as u64);
        fx.arm(Timer::Resend, fx.config().resend);
        self.persist_and_release(deferred, fx);
    }

    fn retransmit(&mut self, all: bool, deferred: &mut DeferredEffects) {
        for (to, channel) in &mut self.channels {
            deferred
                .messages
                .extend(channel.retransmissions(all).into_iter().map(|message| (*to, message)));
        }
    }

    /// Starts a process from its saved state, or with its initial balance on the first start.
    pub(super) fn boot(saved: Option<&Process>, fx: &mut Fx<'_>) -> Process {
        let mut deferred = DeferredEffects::default();
        let mut process = saved.cloned().unwrap_or_default();
        fx.emit(Event::Began { events: process.events });
        if saved.is_none() {
            process.balance = fx.config().initial_balance(fx.me());
            deferred.events.push(Event::Opened { balance: process.balance });
        }
        // Client calls do not survive a restart, although their snapshots do.
        process.begun.values_mut().for_each(|begun| begun.call = None);
        process.retransmit(true, &mut deferred);
        fx.arm(Timer::Pay, fx.config().pause);
        if fx.config().transport == Transport::Numbered {
            fx.arm(Timer::Resend, fx.config().resend);
        }
        process.persist_and_release(deferred, fx);
        process
    }

    /// Ends a step: writes the whole state to disk, and releases the step's messages and replies
    /// once that write is durable. A crash therefore never undoes anything that a peer has seen.
    fn persist_and_release(&mut self, deferred: DeferredEffects, fx: &mut Fx<'_>) {
        self.events += deferred.events.len() as u64;
        fx.rewrite(vec![self.clone()]);
        if !deferred.events.is_empty() {
            deferred.events.into_iter().for_each(|event| fx.emit(event));
            fx.emit_synced(Event::Safe { events: self.events });
        }
        deferred.messages.into_iter().for_each(|(to, message)| fx.send_synced(to, message));
        deferred.replies.into_iter().for_each(|(call, surplus)| fx.reply_synced(call, surplus));
    }
}
