//! The settings in a library's table of a scenario.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use rehearsal_sim::protocol::{Config, ConfigDiagnostic};
use rehearsal_sim::random::Stream;
use rehearsal_sim::time::Span;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{DeserializeSeed, Error as _, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value, json};

use super::client::RETRY_TICKS;
use super::{Feature, Library, MAX_NAMES};

/// An option of a library. It has the same value on all servers, and a scenario can set it.
#[derive(Clone, Copy, Debug)]
pub struct Setting {
    name: &'static str,
    form: Form,
    /// The values that a test tries. The first is the default.
    values: &'static [u64],
    description: &'static str,
    /// Without this feature, the setting must be 0.
    needs: Option<Feature>,
}

#[derive(Clone, Copy, Debug)]
enum Form {
    Flag,
    Number,
    Duration,
}

impl Setting {
    /// An option that is off by default. A test tries both values.
    pub const fn flag(name: &'static str) -> Setting {
        Setting { form: Form::Flag, ..Setting::number(name, &[0, 1]) }
    }

    /// An option with the values that a test tries. The first is the default.
    pub const fn number(name: &'static str, values: &'static [u64]) -> Setting {
        assert!(!values.is_empty(), "a setting needs a default value");
        let description = "An option of the library.";
        Setting { name, form: Form::Number, values, description, needs: None }
    }

    fn json(&self, value: u64) -> Value {
        match self.form {
            Form::Flag => json!(value != 0),
            Form::Number => json!(value),
            Form::Duration => json!(Span(value)),
        }
    }
}

const MILLISECOND: u64 = 1_000_000;

const OWN: [Setting; 5] = [
    Setting {
        form: Form::Duration,
        description: "The interval between two ticks of the library's clock.",
        ..Setting::number("tick", &[20 * MILLISECOND, 10 * MILLISECOND])
    },
    Setting {
        description: "The number of applied entries between two snapshots, or 0 for none.",
        needs: Some(Feature::Snapshots),
        ..Setting::number("snapshot_every", &[0, 0, 4, 16])
    },
    Setting {
        description: "The number of ticks between two membership changes, or 0 for none.",
        needs: Some(Feature::Membership),
        ..Setting::number("change_voters_every", &[0, 0, 0, 15, 50])
    },
    Setting {
        description: "The number of ticks between two leadership transfers, or 0 for none.",
        needs: Some(Feature::Transfers),
        ..Setting::number("transfer_every", &[0, 0, 0, 15, 50])
    },
    Setting {
        form: Form::Duration,
        description: "The time after which no voter is removed and no leader hands over. Removed \
                      voters are then added again, because they may disrupt the others.",
        ..Setting::number("changes_until", &[4_000 * MILLISECOND])
    },
];

/// The values of `OWN`, followed by those of the library's settings.
pub struct Settings<L>(Vec<u64>, PhantomData<fn() -> L>);

impl<L: Library> Settings<L> {
    const NAMES: &'static [&'static str; MAX_NAMES] = &{
        let (mut names, mut at) = ([""; MAX_NAMES], 0);
        while at < OWN.len() + L::SETTINGS.len() {
            names[at] =
                if at < OWN.len() { OWN[at].name } else { L::SETTINGS[at - OWN.len()].name };
            at += 1;
        }
        names
    };

    fn all() -> impl Iterator<Item = &'static Setting> {
        OWN.iter().chain(L::SETTINGS)
    }

    fn is_offered(setting: &Setting) -> bool {
        setting.needs.is_none_or(|feature| L::FEATURES.contains(&feature))
    }

    #[track_caller]
    pub(super) fn get(&self, name: &str) -> u64 {
        let index = Self::all().position(|setting| setting.name == name);
        let Some(index) = index else { panic!("add {name:?} to `Library::SETTINGS`") };
        self.0[index]
    }

    pub(super) fn tick(&self) -> Span {
        Span(self.0[0])
    }

    pub(super) fn changes_until(&self) -> Span {
        Span(self.0[4])
    }

    /// The intervals of snapshots, membership changes and leadership transfers.
    pub(super) fn intervals(&self) -> [u64; 3] {
        [self.0[1], self.0[2], self.0[3]]
    }
}

impl<L: Library> Config for Settings<L> {
    fn review(&self, _: Span) -> Vec<ConfigDiagnostic> {
        let error = |key, message, help| ConfigDiagnostic { is_error: true, key, message, help };
        let mut errors = Vec::new();
        if self.tick() == Span::ZERO {
            errors.push(error("tick", "`tick` must be positive".into(), "use about 20ms".into()));
        }
        for (index, (setting, value)) in Self::all().zip(&self.0).enumerate() {
            let name = setting.name;
            if let Some(feature) =
                setting.needs.filter(|_| *value > 0 && !Self::is_offered(setting))
            {
                let message = format!("the adapter does not support `{name}`");
                errors.push(error(name, message, format!("list `{feature:?}` in its `FEATURES`")));
            }
            if Self::NAMES[..index].contains(&name) {
                let message = format!("two settings are named `{name}`");
                errors.push(error(name, message, "rename one in `Library::SETTINGS`".into()));
            }
        }
        errors
    }

    fn review_beside(&self, common: &Self) -> Vec<ConfigDiagnostic> {
        let differs = self.intervals()[1] != common.intervals()[1];
        Vec::from_iter(differs.then(|| ConfigDiagnostic {
            is_error: true,
            key: "change_voters_every",
            message: "`change_voters_every` must be the same on all servers".into(),
            help: "remove the override".into(),
        }))
    }

    fn longest_wait(&self) -> Span {
        self.tick() * RETRY_TICKS
    }

    /// A tick lasts at least half a round trip, so that an election timeout lasts several.
    fn vary(self, rng: &mut Stream, round_trip: Span) -> Self {
        let mut values = Vec::from_iter(Self::all().map(|setting| {
            if Self::is_offered(setting) {
                setting.values[rng.index(setting.values.len())]
            } else {
                0
            }
        }));
        values[0] = values[0].max(round_trip.0.div_ceil(2 * MILLISECOND) * MILLISECOND);
        Settings(values, PhantomData)
    }
}

impl<L: Library> Default for Settings<L> {
    fn default() -> Self {
        Settings(Self::all().map(|setting| setting.values[0]).collect(), PhantomData)
    }
}

impl<L> Clone for Settings<L> {
    fn clone(&self) -> Self {
        Settings(self.0.clone(), PhantomData)
    }
}

impl<L: Library> fmt::Debug for Settings<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(Self::NAMES.iter().zip(&self.0)).finish()
    }
}

impl<L: Library> Serialize for Settings<L> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let entries = Self::all().zip(&self.0);
        serializer.collect_map(entries.map(|(setting, value)| (setting.name, setting.json(*value))))
    }
}

/// Reads a key as its index among these names.
struct Key(&'static [&'static str]);

impl<'de> DeserializeSeed<'de> for Key {
    type Value = usize;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<usize, D::Error> {
        let key = String::deserialize(deserializer)?;
        let index = self.0.iter().position(|name| *name == key);
        index.ok_or_else(|| D::Error::unknown_field(&key, self.0))
    }
}

impl<'de, L: Library> Visitor<'de> for Settings<L> {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a table")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut table: A) -> Result<Self, A::Error> {
        while let Some(index) = table.next_key_seed(Key(&Self::NAMES[..self.0.len()]))? {
            self.0[index] = match Self::all().nth(index).map(|setting| setting.form) {
                Some(Form::Flag) => table.next_value::<bool>()?.into(),
                Some(Form::Duration) => table.next_value::<Span>()?.0,
                _ => table.next_value()?,
            };
        }
        Ok(self)
    }
}

impl<'de, L: Library> Deserialize<'de> for Settings<L> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self::default())
    }
}

impl<L: Library> JsonSchema for Settings<L> {
    fn schema_name() -> Cow<'static, str> {
        L::NAME.into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let property = |setting: &Setting| {
            let mut schema = match setting.form {
                Form::Flag => generator.subschema_for::<bool>(),
                Form::Number => generator.subschema_for::<u64>(),
                Form::Duration => generator.subschema_for::<Span>(),
            };
            schema.insert("description".into(), setting.description.into());
            schema.insert("default".into(), setting.json(setting.values[0]));
            (setting.name.to_owned(), schema.to_value())
        };
        let properties: Map<_, _> = Self::all().map(property).collect();
        json_schema!({
            "type": "object",
            "properties": properties,
            "additionalProperties": false,
            "x-varied-by-tests": true,
        })
    }
}
