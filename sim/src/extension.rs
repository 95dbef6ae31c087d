//! Config extensions: new keys for a released config struct, which cannot gain fields.
//!
//! The keys share the protocol's table with those of the base config. Implement
//! [`ConfigExtension`], declare it in [`Config::extension`], and read it with
//! [`Effects::config_extension`](crate::effects::Effects::config_extension).

use std::any::{Any, TypeId};
use std::panic::RefUnwindSafe;
use std::sync::Arc;

use schemars::{JsonSchema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use crate::config_error::{ConfigError, parse};
use crate::parse::{NameKind, Problem};
use crate::plan::ErasedConfig;
use crate::protocol::{Config, ConfigDiagnostic, Protocol};

/// Additional top-level keys of a protocol's table. Make each field an `Option` that is skipped
/// when it is `None`. The schema attributes listed at [`Config`] apply here too.
pub trait ConfigExtension:
    Serialize + DeserializeOwned + JsonSchema + Send + Sync + RefUnwindSafe + 'static
{
    /// The config that this extends.
    type Base: Config;

    /// The key without which [`ConfigExtension::wrapper`] is `None`. Not a stable API.
    #[doc(hidden)]
    const WRAPPER_KEY: Option<&'static str> = None;

    /// Replaces the defaults of the base config, for example with those of a product profile.
    fn base_defaults(&self) -> Option<Self::Base> {
        None
    }

    /// Validates the settings, like [`Config::review`].
    fn review(&self, _base: &Self::Base) -> Vec<ConfigDiagnostic> {
        Vec::new()
    }

    /// Adjusts a base config that [`Config::vary`] generated, so that it is valid with these
    /// settings.
    fn constrain(&self, varied: Self::Base) -> Self::Base {
        varied
    }

    /// The bytes that each application value takes on links and disks. Not a stable API.
    #[doc(hidden)]
    fn value_size(&self) -> u64 {
        0
    }

    /// Whether these settings select [`Protocol::WRAPPER`]. Not a stable API.
    #[doc(hidden)]
    fn wrapper(&self) -> Option<Wrapper> {
        None
    }
}

/// Describes the settings that select [`Protocol::WRAPPER`]. Not a stable API.
#[doc(hidden)]
#[derive(Clone, Copy)]
pub struct Wrapper {
    /// The protocol that is wrapped. Others with the same settings are not.
    pub inner: TypeId,
    /// The keys that only the wrapper reads.
    pub keys: &'static [&'static str],
    /// The key that turns the wrapper off if it is `false`.
    pub switch: &'static str,
    /// A warning and its hint, for where the wrapper cannot run.
    pub unavailable: (&'static str, &'static str),
}

/// Returns whether [`Protocol::WRAPPER`] runs in place of `P` with these settings.
pub(crate) fn is_wrapped<P: Protocol>(config: &ErasedConfig) -> bool {
    let wrapper = split::<P::Config>(config).1.and_then(ErasedExtension::selected_wrapper);
    wrapper.is_some_and(|wrapper| wrapper.inner == TypeId::of::<P>())
}

/// See [`ConfigExtension::value_size`].
pub(crate) fn value_size<C: Config>(config: &ErasedConfig) -> u64 {
    split::<C>(config).1.map_or(0, ErasedExtension::bytes_per_value)
}

/// Declares the [`ConfigExtension`] of the config `C`.
#[derive(Debug)]
pub struct Extension<C> {
    pub(crate) schema: fn() -> Value,
    pub(crate) configure: fn(&Value) -> Result<ErasedConfig, ConfigError>,
    pub(crate) wrapper_key: Option<&'static str>,
    base: std::marker::PhantomData<C>,
}

impl<C: Config> Extension<C> {
    /// Declares `E` as the extension.
    pub fn of<E: ConfigExtension<Base = C>>() -> Extension<C> {
        Extension {
            schema: schema::<E>,
            configure: configure::<E>,
            wrapper_key: E::WRAPPER_KEY,
            base: std::marker::PhantomData,
        }
    }
}

/// A type-erased config extension.
pub(crate) type AnyExtension = dyn Any + Send + Sync + RefUnwindSafe;

/// The object-safe part of [`ConfigExtension`].
pub(crate) trait ErasedExtension<C>: Any + Send + Sync + RefUnwindSafe {
    fn diagnostics(&self, base: &C) -> Vec<ConfigDiagnostic>;
    /// Returns the protocol's whole table: the randomized base config, constrained by this
    /// extension, and the extension's own keys.
    fn varied_table(&self, varied: C) -> Value;
    fn bytes_per_value(&self) -> u64;
    fn selected_wrapper(&self) -> Option<Wrapper>;
}

impl<E: ConfigExtension> ErasedExtension<E::Base> for E {
    fn diagnostics(&self, base: &E::Base) -> Vec<ConfigDiagnostic> {
        self.review(base)
    }

    fn varied_table(&self, varied: E::Base) -> Value {
        table_of(&self.constrain(varied)).into_iter().chain(table_of(self)).collect()
    }

    fn bytes_per_value(&self) -> u64 {
        self.value_size()
    }

    fn selected_wrapper(&self) -> Option<Wrapper> {
        self.wrapper()
    }
}

/// The content of an [`ErasedConfig`] if an extension key is set. Otherwise it holds the bare `C`.
struct Extended<C> {
    base: C,
    extension: Box<dyn ErasedExtension<C>>,
}

/// Returns the base config and the extension of a configuration that was parsed as a `C`.
pub(crate) fn split<C: Config>(config: &ErasedConfig) -> (&C, Option<&dyn ErasedExtension<C>>) {
    if let Some(Extended { base, extension }) = config.0.downcast_ref::<Extended<C>>() {
        return (base, Some(&**extension));
    }
    let base = config.0.downcast_ref();
    (base.expect("the plan's configuration was made by this protocol's entry"), None)
}

/// Returns the extension of a configuration, for `Effects`.
pub(crate) fn of<C: Config>(config: &ErasedConfig) -> Option<&AnyExtension> {
    Some(split::<C>(config).1?)
}

fn table_of(value: &impl Serialize) -> Map<String, Value> {
    match serde_json::to_value(value) {
        Ok(Value::Object(table)) => table,
        _ => panic!("a configuration is a table of plain data"),
    }
}

fn properties<E: JsonSchema>(generator: &mut SchemaGenerator) -> Map<String, Value> {
    match E::json_schema(generator).remove("properties") {
        Some(Value::Object(properties)) => properties,
        _ => panic!("a config extension is a struct with named fields"),
    }
}

fn schema<E: ConfigExtension>() -> Value {
    // One generator for both parts keeps the names of their definitions distinct.
    let mut generator = SchemaGenerator::default();
    let added = properties::<E>(&mut generator);
    let mut schema = generator.into_root_schema_for::<E::Base>().to_value();
    for (key, property) in added {
        schema["properties"][key] = property;
    }
    schema
}

fn configure<E: ConfigExtension>(table: &Value) -> Result<ErasedConfig, ConfigError> {
    let keys = properties::<E>(&mut SchemaGenerator::default());
    let parse_base = |table| parse::<E::Base>(table).map_err(|error| also_expecting(error, &keys));
    let entries = table.as_object().cloned().unwrap_or_default().into_iter();
    let (added, rest): (Map<_, _>, Map<_, _>) =
        entries.partition(|(key, _)| keys.contains_key(key));
    if added.is_empty() {
        return Ok(ErasedConfig(Arc::new(parse_base(table)?)));
    }
    let extension: E = parse(&Value::Object(added))?;
    let defaults = extension.base_defaults();
    let rest: Value = defaults.iter().flat_map(table_of).chain(rest).collect();
    let base = parse_base(&rest)?;
    Ok(ErasedConfig(Arc::new(Extended { base, extension: Box::new(extension) })))
}

/// Adds `keys` to the error for an unknown top-level key, so that the loader can suggest them.
fn also_expecting(mut error: ConfigError, keys: &Map<String, Value>) -> ConfigError {
    let mut problem = Problem::from_message(&error.message);
    if let Problem::Unknown { kind: NameKind::Key, name, known } = &mut problem
        && *name == error.path
    {
        known.extend(keys.keys().cloned());
        error.message = problem.to_string();
    }
    error
}

/// Downcasts a configuration to `C`. Panics if another protocol's entry created it.
pub(crate) fn downcast_config<C: Config>(config: &ErasedConfig) -> &C {
    split(config).0
}
