//! Finds the spans in a stream of JSON values.
//!
//! The formats differ in how they wrap their spans, so one walker descends through every known
//! wrapper. It holds only the fields of the objects that are open.

use std::cell::Cell;
use std::fmt;
use std::io::{BufReader, Read};
use std::rc::Rc;

use rehearsal_experiments::text::grouped;
use serde::Deserializer;
use serde::de::{DeserializeSeed, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};

use super::Metered;
use super::fields::Fields;
use super::formats;
use crate::names::{Name, Names};
use crate::span::Span;
use crate::warnings::{Warning, Warnings};

const MAX_SPANS: usize = 5_000_000;
/// Limits the size of one span, and ends the reading of a large file that has none.
const MAX_BYTES_PER_SPAN: u64 = 16 << 20;
const PROGRESS_STEP: usize = 10_000;

pub(super) struct Reader<'a> {
    pub(super) spans: Vec<Span>,
    pub(super) names: Names,
    /// The spans that wait for Jaeger's `processes` table, each with its index and process ID.
    unresolved: Vec<(usize, Name)>,
    bytes_since_span: Rc<Cell<u64>>,
    progress: &'a dyn Fn(u64),
}

impl<'a> Reader<'a> {
    pub(super) fn new(progress: &'a dyn Fn(u64)) -> Reader<'a> {
        let (spans, names, unresolved) = (Vec::new(), Names::new(), Vec::new());
        Reader { spans, names, unresolved, bytes_since_span: Rc::default(), progress }
    }

    pub(super) fn read(
        &mut self,
        inner: Box<dyn Read + '_>,
        warnings: &mut Warnings,
    ) -> serde_json::Result<()> {
        let bytes = self.bytes_since_span.clone();
        let input = Metered { inner, bytes: &bytes, limit: MAX_BYTES_PER_SPAN };
        let mut json = serde_json::Deserializer::from_reader(BufReader::new(input));
        let first = self.spans.len();
        loop {
            self.unresolved.clear();
            let complete = self.spans.len();
            // `end` reports trailing characters if another value follows.
            match json.end() {
                Err(error) if error.is_syntax() => {}
                result => return result,
            }
            match (&mut *self).deserialize(&mut json) {
                // A collector that is still running may have written only part of its last line.
                Err(error) if error.is_eof() && complete > first => {
                    self.spans.truncate(complete);
                    warnings.add(Warning::TruncatedFile, 1);
                    return Ok(());
                }
                result => result?,
            }
            // A collector can write many lines of logs and metrics between two lines of spans.
            bytes.set(0);
        }
    }

    /// Handles the end of an object, which is either a span or a wrapper of the spans from `first`.
    fn close(&mut self, fields: &Fields, first: usize) -> Result<(), String> {
        if first < self.spans.len() {
            self.assign_services(fields, first);
            return Ok(());
        }
        formats::spans(fields, &mut self.names, &mut self.spans)?;
        if first == self.spans.len() {
            return Ok(());
        }
        if self.spans.len() > MAX_SPANS {
            return Err(format!("the limit of {} spans is exceeded", grouped(MAX_SPANS as u64)));
        }
        if let Some(process) = formats::process_id(fields) {
            self.unresolved.push((first, self.names.add(process)));
        }
        self.bytes_since_span.set(0);
        if first / PROGRESS_STEP < self.spans.len() / PROGRESS_STEP {
            (self.progress)((self.spans.len() / PROGRESS_STEP * PROGRESS_STEP) as u64);
        }
        Ok(())
    }

    fn assign_services(&mut self, wrapper: &Fields, first: usize) {
        if let Some(service) = formats::service(wrapper) {
            let service = self.names.add(service);
            let unnamed = self.spans[first..].iter_mut().filter(|span| span.service == Name::NONE);
            unnamed.for_each(|span| span.service = service);
        }
        while let Some((index, process)) = self.unresolved.pop_if(|(index, _)| *index >= first) {
            if let Some(service) = formats::process_service(wrapper, self.names.text(process)) {
                self.spans[index].service = self.names.add(service);
            }
        }
    }
}

impl<'de> DeserializeSeed<'de> for &mut Reader<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Reader<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object or array of OTLP, Jaeger or Zipkin spans")
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(&mut *self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut object: A) -> Result<(), A::Error> {
        let (first, mut fields) = (self.spans.len(), Fields::default());
        while let Some(mut key) = object.next_key::<String>()? {
            key.retain(|c| c != '_');
            key.make_ascii_lowercase();
            if formats::WRAPPERS.contains(&key.as_str()) {
                object.next_value_seed(&mut *self)?;
            } else if let Some(known) = formats::FIELDS.iter().find(|known| **known == key) {
                fields.insert(known, object.next_value()?);
            } else {
                object.next_value::<IgnoredAny>()?;
            }
        }
        self.close(&fields, first).map_err(A::Error::custom)
    }
}
