//! The tables of a check file. `docs/reference/validation.md` describes their keys.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use crate::formula::Formula;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CheckTable {
    pub(super) check: String,
    pub(super) title: String,
    pub(super) source: String,
    pub(super) conventions: Option<String>,
    pub(super) scenario: Option<String>,
    pub(super) trial: Option<String>,
    pub(super) set: Option<BTreeMap<String, Value>>,
    pub(super) runs: Option<u64>,
    pub(super) band_reason: Option<String>,
    pub(super) difference: Option<String>,
    pub(super) wrong: Option<WrongTable>,
    pub(super) suite: Option<bool>,
    pub(super) plot: Option<PlotTable>,
    pub(super) point: Option<Vec<PointTable>>,
    pub(super) expect: Option<Vec<ExpectTable>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WrongTable {
    pub(super) point: Option<String>,
    pub(super) set: BTreeMap<String, Value>,
    pub(super) runs: Option<u64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PlotTable {
    pub(super) along: Formula,
    pub(super) lines: Option<Formula>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PointTable {
    pub(super) name: Option<String>,
    pub(super) runs: Option<u64>,
    pub(super) set: Option<BTreeMap<String, Value>>,
    pub(super) with: Option<BTreeMap<String, Formula>>,
    pub(super) expect: Option<Vec<ExpectTable>>,
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ExpectTable {
    pub(super) name: Option<String>,
    pub(super) measure: Formula,
    pub(super) per: Option<Formula>,
    pub(super) quantile: Option<f64>,
    pub(super) value: Option<Formula>,
    pub(super) within: Option<Formula>,
    pub(super) plus_minus: Option<Formula>,
    pub(super) exact: Option<bool>,
    pub(super) at_least: Option<Formula>,
    pub(super) at_most: Option<Formula>,
    pub(super) says: Option<String>,
    pub(super) same_as: Option<String>,
    pub(super) cdf: Option<Formula>,
    pub(super) alpha: Option<f64>,
    pub(super) curve: Option<Vec<(f64, Formula)>>,
    pub(super) distance: Option<f64>,
}
