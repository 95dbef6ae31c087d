//! A lockstep node for the tests of `--bin`. It forwards requests to `n1`, which serves every workload
//! from memory. `NODE_BUG` selects a defect.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write as _;
use std::process::Command;

use serde_json::{Value, json};

#[derive(Default)]
struct Node {
    bug: String,
    workload: String,
    id: Value,
    total: i64,
    lists: BTreeMap<String, Vec<Value>>,
    committed: serde_json::Map<String, Value>,
}

impl Node {
    fn list(&mut self, key: &Value) -> &mut Vec<Value> {
        self.lists.entry(key.to_string()).or_default()
    }

    fn receive(&mut self, message: &Value) {
        let (src, body) = (&message["src"], &message["body"]);
        let kind = body["type"].as_str().unwrap();
        if kind == "load_ok" {
            self.total =
                body["values"].as_array().unwrap().last().map_or(0, |n| n.as_i64().unwrap());
        } else if src != "c0" && kind != "echo" && self.id != "n1" && self.bug != "unreplicated" {
            send(src, &json!("n1"), body);
        } else if src == "c0" || self.bug != "silent" {
            let mut reply = self.serve(kind, body);
            reply["type"] =
                if reply["code"].is_null() { format!("{kind}_ok").into() } else { "error".into() };
            reply["in_reply_to"] = body["msg_id"].clone();
            send(&self.id, src, &reply);
        }
    }

    fn serve(&mut self, kind: &str, body: &Value) -> Value {
        let key = &body["key"];
        let last = json!(self.list(key).last());
        match (kind, self.workload.as_str()) {
            ("init", _) => {
                self.id = body["node_id"].clone();
                return json!({ "lockstep": !self.bug.starts_with("real-time") });
            }
            ("echo", _) => return self.echo(body),
            ("generate", _) => {
                self.total += 1;
                if self.bug != "volatile" {
                    send(
                        &self.id,
                        &json!("rehearsal"),
                        &json!({ "type": "append", "value": self.total }),
                    );
                }
                return json!({ "id": self.total });
            }
            ("broadcast", _) => self.list(key).push(body["message"].clone()),
            ("add", "g-set") => self.list(key).push(body["element"].clone()),
            ("add", _) => self.total += body["delta"].as_i64().unwrap(),
            ("read", "broadcast") => return json!({ "messages": self.list(key) }),
            ("read", "g-set") => return json!({ "value": self.list(key) }),
            ("read", "lin-kv") => return json!({ "value": last }),
            ("read", _) => return json!({ "value": self.total }),
            ("write", _) if self.bug == "read-only" => return json!({ "code": 10 }),
            ("write", _) => self.list(key).push(body["value"].clone()),
            ("cas", _) if last != body["from"] => return json!({ "code": 22 }),
            ("cas", _) => self.list(key).push(body["to"].clone()),
            ("send", _) => {
                self.list(key).push(body["msg"].clone());
                return json!({ "offset": self.list(key).len() - 1 });
            }
            ("poll", _) => {
                let mut msgs = json!({});
                for (key, from) in body["offsets"].as_object().unwrap() {
                    let from = if self.bug == "rewinds" { 0 } else { from.as_u64().unwrap() };
                    let records = (0..).zip(self.list(&json!(key))).filter(|(at, _)| *at >= from);
                    msgs[key] = json!(Vec::from_iter(records));
                }
                return json!({ "msgs": msgs });
            }
            ("commit_offsets", _) => {
                self.committed.extend(body["offsets"].as_object().unwrap().clone());
            }
            ("list_committed_offsets", _) if self.bug == "overcommits" => {
                return json!({ "offsets": { body["keys"][0].as_str().unwrap(): 1000 } });
            }
            ("list_committed_offsets", _) => return json!({ "offsets": self.committed }),
            ("txn", _) => return json!({ "txn": self.transact(body["txn"].clone()) }),
            _ => {}
        }
        json!({})
    }

    fn transact(&mut self, mut txn: Value) -> Value {
        let (on_lists, skip) =
            (self.workload == "txn-list-append", usize::from(self.bug == "dirty"));
        for micro in txn.as_array_mut().unwrap() {
            let list = self.list(&micro[1]);
            if micro[0] == "r" {
                micro[2] = if on_lists { json!(list) } else { json!(list.iter().nth_back(skip)) };
            } else {
                list.push(micro[2].clone());
            }
        }
        txn
    }

    fn echo(&self, body: &Value) -> Value {
        eprintln!("last words");
        match self.bug.as_str() {
            "exits" => std::process::exit(7),
            "spins" => loop {
                std::hint::spin_loop();
            },
            "blocks" => loop {
                std::thread::park();
            },
            "forks" => {
                let script = r#"sleep 600 && touch "$NODE_SURVIVED""#;
                let mut child = Command::new("/bin/sh").args(["-c", script]).spawn().unwrap();
                eprintln!("pids {} {}", std::process::id(), child.id());
                child.wait().unwrap();
            }
            "floods" => loop {
                print!("{}", "x".repeat(1 << 16));
            },
            #[cfg(unix)]
            "real-time-stalls" | "real-time-stalls-and-garbles"
                if body["echo"] == "Please echo 2" =>
            {
                // Stops the simulator, as an overloaded machine would, while output piles up.
                let parent = std::os::unix::process::parent_id();
                let signal = |name: &str| {
                    let kill = format!("kill -{name} {parent}");
                    assert!(
                        Command::new("/bin/sh").args(["-c", &kill]).status().unwrap().success()
                    );
                };
                signal("STOP");
                if self.bug == "real-time-stalls" {
                    (0..200)
                        .for_each(|_| send(&self.id, &json!("c1"), &json!({ "type": "retry" })));
                }
                std::thread::sleep(std::time::Duration::from_millis(1500));
                signal("CONT");
                if self.bug != "real-time-stalls" {
                    return json!({ "echo": "garbled" });
                }
            }
            "logs" => println!("hello"),
            "misroutes" => send(&self.id, &json!("n9"), body),
            "omits" => return json!({}),
            "garbles" => return json!({ "echo": std::process::id() }),
            _ => {}
        }
        body.clone()
    }
}

fn send(src: &Value, dest: &Value, body: &Value) {
    println!("{}", json!({ "src": src, "dest": dest, "body": body }));
}

/// Never responds if `NODE_STARTS` processes have started before this one. That stops the simulator
/// at a known point. The file `NODE_COUNTER` grows by one byte per start.
fn count_start() {
    let (Ok(starts), Ok(counter)) = (std::env::var("NODE_STARTS"), std::env::var("NODE_COUNTER"))
    else {
        return;
    };
    let mut file = File::options().create(true).append(true).open(counter).unwrap();
    file.write_all(b".").unwrap();
    if file.metadata().unwrap().len() > starts.parse().unwrap() {
        std::io::stdin().lines().for_each(drop);
    }
}

fn main() {
    count_start();
    let [bug, workload] =
        ["NODE_BUG", "NODE_WORKLOAD"].map(|name| std::env::var(name).unwrap_or_default());
    let mut node = Node { bug, workload, ..Node::default() };
    // Messages wait for a timer, so that no test passes unless timers work.
    let (mut waiting, mut wake) = (Vec::new(), None);
    for line in std::io::stdin().lines() {
        let mut input: Value = line.unwrap().parse().unwrap();
        let Some(now) = input["now"].as_u64() else {
            node.receive(&input);
            continue;
        };
        if input["seed"].is_u64() {
            send(&node.id, &json!("rehearsal"), &json!({ "type": "load" }));
        } else if input["msg"].is_null() {
            assert_eq!(wake.take(), Some(now));
            waiting.drain(..).for_each(|message| node.receive(&message));
        } else {
            waiting.push(input["msg"].take());
            wake.get_or_insert(now + 1000);
        }
        println!("{}", json!({ "idle": wake }));
    }
}
