//! Former names of methods, which released programs call.

use crate::formula::Formula;
use crate::load::Loaded;
use crate::matrix::{Point, Setting};
use crate::report::{Finding, Report, SourceLocation};
use crate::swarm::{Swarm, SwarmScenario};

impl Formula {
    #[doc(hidden)]
    pub fn time(&self) -> i32 {
        self.time_dimension()
    }
}

impl Loaded {
    #[doc(hidden)]
    pub fn drawn(&self, seed: u64) -> Option<Result<SwarmScenario, Report>> {
        self.swarm_scenario(seed)
    }
}

impl Setting {
    #[doc(hidden)]
    pub fn shown(&self) -> String {
        self.label()
    }
}

impl Point {
    #[doc(hidden)]
    pub fn shown(&self) -> String {
        self.label()
    }
}

impl Report {
    #[doc(hidden)]
    pub fn place(&self, finding: &Finding) -> Option<SourceLocation> {
        self.location(finding)
    }
}

impl Loaded {
    #[doc(hidden)]
    pub fn spelled_out(&self, seed: u64) -> Result<String, Report> {
        self.standalone_text(seed)
    }
}

impl Swarm {
    #[doc(hidden)]
    pub fn reaches(&self, seeds: u64) -> &[String] {
        self.coverage_goals(seeds)
    }
}
