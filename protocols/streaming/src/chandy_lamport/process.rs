//! A process: money comes and goes, and markers say what of it belongs to a snapshot.

use rehearsal_sim::history::CallId;
use rehearsal_sim::mutant;
use rehearsal_sim::protocol::NodeId;
use rehearsal_sim::sorted::SortedMap;
use rehearsal_sim::view::View;

use super::channel::Channel;
use super::{Bug, Cut, Event, Fx, Message, Money, Role, Surplus, Timer, Transport};

/// A process, and what it writes down after every step.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Process {
    /// How many events it has noted for observers.
    events: u64,
    balance: u64,
    /// Payments made so far, by whom they went to.
    payments: SortedMap<NodeId, u64>,
    channels: SortedMap<NodeId, Channel>,
    /// Its parts of snapshots that are not over.
    parts: SortedMap<Cut, Part>,
    /// The newest snapshot that it took part in, by who began it.
    newest: SortedMap<NodeId, u64>,
    /// The snapshots that it began and that are not complete, by number.
    begun: SortedMap<u64, Begun>,
}

/// What a process has recorded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Part {
    /// Its balance, and what was under way on channels that are recorded.
    money: u64,
    /// The channels on which no marker has come, with the payments that have.
    open: SortedMap<NodeId, Vec<Money>>,
}

/// A snapshot, for whoever began it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Begun {
    /// Who asked for it; nobody any more after a crash.
    call: Option<CallId>,
    /// The money of each part.
    reports: SortedMap<NodeId, u64>,
}

/// What a step comes to, held back until the step is written down.
#[derive(Default)]
struct Deeds {
    notes: Vec<Event>,
    messages: Vec<(NodeId, Message)>,
    answers: Vec<(CallId, Surplus)>,
}

impl Process {
    pub(super) fn boot(kept: Option<&Process>, fx: &mut Fx<'_>) -> Process {
        let mut deeds = Deeds::default();
        let mut process = kept.cloned().unwrap_or_default();
        fx.note(Event::Began { events: process.events });
        if kept.is_none() {
            process.balance = fx.config().purse(fx.me());
            deeds.notes.push(Event::Opened { balance: process.balance });
        }
        // Whoever asked has been told that this process is down.
        process.begun.values_mut().for_each(|begun| begun.call = None);
        process.send_again(true, &mut deeds);
        fx.arm(Timer::Pay, fx.config().pause);
        if fx.config().transport == Transport::Numbered {
            fx.arm(Timer::Resend, fx.config().resend);
        }
        process.finish(deeds, fx);
        process
    }

    /// Writes down what it is, and lets everything else happen when that is safe.
    fn finish(&mut self, deeds: Deeds, fx: &mut Fx<'_>) {
        self.events += deeds.notes.len() as u64;
        fx.rewrite(vec![self.clone()]);
        if !deeds.notes.is_empty() {
            deeds.notes.into_iter().for_each(|event| fx.note(event));
            fx.note_synced(Event::Safe { events: self.events });
        }
        deeds.messages.into_iter().for_each(|(to, message)| fx.send_synced(to, message));
        deeds.answers.into_iter().for_each(|(call, surplus)| fx.reply_synced(call, surplus));
    }

    fn send(
        &mut self,
        to: NodeId,
        message: impl FnOnce(u64) -> Message,
        deeds: &mut Deeds,
        fx: &Fx<'_>,
    ) {
        let message = match fx.config().transport {
            Transport::Numbered => self.channels.entry(to).or_default().send(message),
            Transport::Network => message(0),
        };
        deeds.messages.push((to, message));
    }

    pub(super) fn on_resend(&mut self, fx: &mut Fx<'_>) {
        let mut deeds = Deeds::default();
        self.send_again(false, &mut deeds);
        fx.count("sent_again", deeds.messages.len() as u64);
        fx.arm(Timer::Resend, fx.config().resend);
        self.finish(deeds, fx);
    }

    fn send_again(&mut self, all: bool, deeds: &mut Deeds) {
        for (to, channel) in &mut self.channels {
            deeds.messages.extend(channel.again(all).into_iter().map(|message| (*to, message)));
        }
    }

    pub(super) fn on_message(&mut self, from: NodeId, message: Message, fx: &mut Fx<'_>) {
        let mut deeds = Deeds::default();
        let place = match message {
            Message::Payment(place, _) | Message::Marker(place, _) | Message::Report(place, ..) => {
                place
            }
            Message::Heard(upto) => {
                self.channels.entry(from).or_default().confirm(upto);
                return; // where a crash forgets it, messages are sent and heard again
            }
        };
        if fx.config().transport == Transport::Network {
            self.take(from, message, &mut deeds, fx);
            return self.finish(deeds, fx);
        }
        mutant!(fx, Bug::MarkerOvertakes, (), {
            if let Message::Marker(..) = message {
                self.take(from, message, &mut deeds, fx);
            }
        });
        let (ready, heard) = self.channels.entry(from).or_default().take(place, message);
        fx.count("came_early", u64::from(place > heard));
        deeds.messages.push((from, Message::Heard(heard)));
        ready.into_iter().for_each(|message| self.take(from, message, &mut deeds, fx));
        self.finish(deeds, fx);
    }

    /// Takes a message whose turn it is.
    fn take(&mut self, from: NodeId, message: Message, deeds: &mut Deeds, fx: &mut Fx<'_>) {
        match message {
            Message::Payment(_, money) => self.on_payment(from, money, deeds, fx),
            Message::Marker(_, cut) => self.on_marker(from, cut, deeds, fx),
            Message::Report(_, cut, money) => self.on_report(from, cut, money, deeds, fx),
            Message::Heard(_) => {}
        }
    }

    pub(super) fn on_pay(&mut self, fx: &mut Fx<'_>) {
        let mut deeds = Deeds::default();
        self.pay(&mut deeds, fx);
        fx.arm(Timer::Pay, fx.config().pause);
        self.finish(deeds, fx);
    }

    /// Pays somebody up to a quarter of what it has.
    fn pay(&mut self, deeds: &mut Deeds, fx: &mut Fx<'_>) {
        let others = fx.config().channels.from(fx.me(), fx.all(Role::Process).count());
        if self.balance == 0 || others.is_empty() {
            return;
        }
        let to = usize::try_from(fx.pick(others.len() as u64)).expect("a place in the list");
        let (to, amount) = (others[to], 1 + fx.pick(self.balance.div_ceil(4)));
        self.balance -= amount;
        fx.count("payments", 1);
        let number = self.payments.entry(to).or_default();
        *number += 1;
        let money = Money { number: *number, amount };
        deeds.notes.push(Event::Paid { to, money });
        self.send(to, |place| Message::Payment(place, money), deeds, fx);
    }

    fn on_payment(&mut self, from: NodeId, money: Money, deeds: &mut Deeds, fx: &Fx<'_>) {
        self.balance += money.amount;
        deeds.notes.push(Event::Received { from, money });
        let open = self.parts.values_mut().filter_map(|part| part.open.get_mut(&from));
        open.for_each(|payments| {
            mutant!(fx, Bug::ChannelNotRecorded, payments.push(money), ());
        });
    }

    /// Begins a snapshot for an application.
    pub(super) fn begin(&mut self, call: CallId, fx: &mut Fx<'_>) {
        let mut deeds = Deeds::default();
        let number = self.newest.get(&fx.me()).copied().unwrap_or(0) + 1;
        self.begun.insert(number, Begun { call: Some(call), ..Begun::default() });
        self.record(Cut { initiator: fx.me(), number }, &mut deeds, fx);
        self.finish(deeds, fx);
    }

    /// The marker-sending rule (section 3.1): a process records its state, and sends a marker on each of its
    /// channels before it sends anything else there.
    fn record(&mut self, cut: Cut, deeds: &mut Deeds, fx: &mut Fx<'_>) {
        let (channels, count) = (&fx.config().channels, fx.all(Role::Process).count());
        fx.count("snapshots_overlap", u64::from(!self.parts.is_empty()));
        self.newest.insert(cut.initiator, cut.number);
        let open = channels.to(fx.me(), count).into_iter().map(|from| (from, Vec::new())).collect();
        self.parts.insert(cut, Part { money: self.balance, open });
        deeds.notes.push(Event::StateRecorded { cut, balance: self.balance });
        mutant!(fx, Bug::PaysBeforeMarkers, (), self.pay(deeds, fx));
        for to in channels.from(fx.me(), count) {
            fx.count("markers", 1);
            self.send(to, |place| Message::Marker(place, cut), deeds, fx);
        }
        self.report(cut, deeds, fx);
    }

    /// The marker-receiving rule (section 3.1): at the first marker a process records its state, and the
    /// channel that it came on as empty. On any other channel was under way what came since then.
    fn on_marker(&mut self, from: NodeId, cut: Cut, deeds: &mut Deeds, fx: &mut Fx<'_>) {
        if self.newest.get(&cut.initiator).is_none_or(|newest| *newest < cut.number) {
            self.record(cut, deeds, fx);
        } else if mutant!(fx, Bug::SecondMarkerIgnored, false, true) {
            return;
        }
        let is_meant = |known: &Cut| mutant!(fx, Bug::MarkersLookAlike, *known == cut, true);
        let meant: Vec<Cut> = self.parts.keys().copied().filter(is_meant).collect();
        for cut in meant {
            let part = self.parts.get_mut(&cut).expect("it was among them");
            let Some(payments) = part.open.remove(&from) else { continue };
            let under_way = payments.iter().map(|money| money.amount).sum();
            part.money += under_way;
            fx.count("money_in_channels", under_way);
            fx.count("channel_not_empty", u64::from(under_way > 0));
            deeds.notes.push(Event::ChannelRecorded { cut, from, payments });
            self.report(cut, deeds, fx);
        }
    }

    /// Tells whoever began a snapshot of this process's part, if all of it is recorded.
    fn report(&mut self, cut: Cut, deeds: &mut Deeds, fx: &mut Fx<'_>) {
        if self.parts.get(&cut).is_none_or(|part| !part.open.is_empty()) {
            return;
        }
        let Part { money, .. } = self.parts.remove(&cut).expect("it is there");
        if cut.initiator == fx.me() {
            self.on_report(fx.me(), cut, money, deeds, fx);
        } else {
            self.send(cut.initiator, |place| Message::Report(place, cut, money), deeds, fx);
        }
    }

    fn on_report(
        &mut self,
        from: NodeId,
        cut: Cut,
        money: u64,
        deeds: &mut Deeds,
        fx: &mut Fx<'_>,
    ) {
        let Some(begun) = self.begun.get_mut(&cut.number) else { return };
        begun.reports.insert(from, money);
        let all = fx.all(Role::Process).count();
        if begun.reports.len() < mutant!(fx, Bug::SnapshotWithoutOne, all, all - 1) {
            return;
        }
        let Begun { call, reports } = self.begun.remove(&cut.number).expect("it is there");
        let total = reports.values().sum();
        fx.count("snapshots", 1);
        deeds.notes.push(Event::Complete { cut, total });
        let there_is: u64 = fx.all(Role::Process).map(|node| fx.config().purse(node)).sum();
        let surplus = Surplus(total.cast_signed() - there_is.cast_signed());
        deeds.answers.extend(call.map(|call| (call, surplus)));
    }

    pub(super) fn view(&self, view: &mut View) {
        view.field("balance", self.balance);
        view.field("recording", self.parts.len());
        view.field("begun", self.begun.len());
    }
}
