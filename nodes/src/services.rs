//! Maelstrom's services: three key-value stores and a timestamp oracle.

use rehearsal_sim::sorted::SortedMap;

use serde_json::{Value, json};

use crate::message::{
    Envelope, KEY_DOES_NOT_EXIST, MALFORMED_REQUEST, NOT_SUPPORTED, PRECONDITION_FAILED, error,
};

pub(crate) const NAMES: [&str; 4] = ["lin-kv", "seq-kv", "lww-kv", "lin-tso"];
/// A stale view misses at most this many updates of `seq-kv`, or requests to `lww-kv`.
const MAX_STALENESS: u64 = 16;

#[derive(Default)]
pub(crate) struct Services {
    linearizable: Store,
    sequential: Store,
    eventual: Store,
    /// The latest version of `seq-kv` that each node has observed.
    observed: SortedMap<String, u64>,
    timestamps: u64,
}

impl Services {
    /// Returns the body of the reply. `pick(n)` is a random number below `n`.
    pub(crate) fn handle(&mut self, request: &Envelope, pick: &mut dyn FnMut(u64) -> u64) -> Value {
        let body = request.json();
        let mut stale =
            |oldest: u64, latest: u64| latest - pick((latest - oldest).min(MAX_STALENESS) + 1);
        match request.dest.as_str() {
            "lin-kv" => self.linearizable.apply(&body, u64::MAX),
            "seq-kv" => {
                let observed = self.observed.entry(request.src.clone()).or_default();
                let is_read = body["type"] == "read";
                let view =
                    if is_read { stale(*observed, self.sequential.version) } else { u64::MAX };
                let reply = self.sequential.apply(&body, view);
                *observed = view.min(self.sequential.version);
                reply
            }
            "lww-kv" => {
                self.eventual.version += 1;
                self.eventual.apply(&body, stale(0, self.eventual.version))
            }
            _ if body["type"] == "ts" => {
                self.timestamps += 1;
                json!({ "type": "ts_ok", "ts": self.timestamps - 1 })
            }
            _ => error(NOT_SUPPORTED, "lin-tso supports only ts"),
        }
    }
}

/// A multi-version map.
#[derive(Default)]
struct Store {
    version: u64,
    keys: SortedMap<String, Vec<(u64, Value)>>,
}

impl Store {
    /// Applies a request that sees the updates up to version `view`.
    fn apply(&mut self, body: &Value, view: u64) -> Value {
        let Some(key) = body.get("key") else {
            return error(MALFORMED_REQUEST, "`key` is missing");
        };
        let versions = self.keys.entry(key.to_string()).or_default();
        let current =
            versions.iter().rfind(|(version, _)| *version <= view).map(|(_, value)| value);
        let (reply, value) = match (body["type"].as_str().unwrap_or_default(), current) {
            ("read", Some(value)) => return json!({ "type": "read_ok", "value": value }),
            ("write", _) => ("write_ok", &body["value"]),
            ("cas", Some(value)) if *value == body["from"] => ("cas_ok", &body["to"]),
            ("cas", None) if body["create_if_not_exists"] == true => ("cas_ok", &body["to"]),
            ("cas", Some(value)) => {
                let text = format!("current value {value} is not {}", body["from"]);
                return error(PRECONDITION_FAILED, &text);
            }
            ("read" | "cas", None) => return error(KEY_DOES_NOT_EXIST, "key does not exist"),
            _ => return error(NOT_SUPPORTED, "the store supports read, write and cas"),
        };
        if versions.len() as u64 > MAX_STALENESS {
            versions.remove(0);
        }
        self.version += 1;
        versions.push((self.version, value.clone()));
        json!({ "type": reply })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Sends a request that gets the stalest view allowed.
    fn call(services: &mut Services, src: &str, dest: &str, body: &Value) -> Value {
        services.handle(&Envelope::new(src, dest, body), &mut |n| n - 1)
    }

    #[test]
    fn stores_differ_in_who_may_miss_a_write() {
        let read = json!({ "type": "read", "key": [1] });
        for (store, sees) in
            [("lin-kv", [true, true]), ("seq-kv", [true, false]), ("lww-kv", [false, false])]
        {
            let services = &mut Services::default();
            call(services, "n1", store, &json!({ "type": "write", "key": [1], "value": 7 }));
            assert_eq!(
                ["n1", "n2"].map(|src| call(services, src, store, &read)["value"] == 7),
                sees
            );
            assert!((0..MAX_STALENESS).any(|_| call(services, "n1", store, &read)["value"] == 7));
        }
    }

    #[test]
    fn cas_creates_a_key_only_on_request() {
        let services = &mut Services::default();
        let codes = [(0, false), (0, true), (0, true), (1, false)].map(|(from, create)| {
            let cas = json!({ "type": "cas", "key": 1, "from": from, "to": 1, "create_if_not_exists": create });
            call(services, "n1", "lin-kv", &cas)["code"].as_u64()
        });
        assert_eq!(codes, [Some(20), None, Some(22), None]);
    }

    #[test]
    fn timestamps_increase() {
        let (services, ts) = (&mut Services::default(), json!({ "type": "ts" }));
        assert_eq!(
            ["n1", "n2"].map(|src| call(services, src, "lin-tso", &ts)["ts"].take()),
            [0, 1]
        );
    }
}
