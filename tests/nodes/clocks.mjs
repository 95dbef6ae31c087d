// An echo node that exits unless all clocks agree about a wait of 2 s.
import assert from "node:assert";
import os from "node:os";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";

const read = () => [
  performance.mark("now").startTime / 1e3,
  performance.measure("so far").duration / 1e3,
  process.cpuUsage().user / 1e6,
  process.resourceUsage().userCPUTime / 1e6,
  os.uptime(),
];

for await (const line of createInterface({ input: process.stdin })) {
  const { src, dest, body } = JSON.parse(line);
  const reply = { type: `${body.type}_ok`, in_reply_to: body.msg_id, echo: body.echo };
  console.log(JSON.stringify({ src: dest, dest: src, body: reply }));
  if (body.type !== "init") continue;
  const before = read();
  await setTimeout(2000);
  read().forEach((now, index) => assert(Math.abs(now - before[index] - 2) < 0.01, `clock ${index}`));
  const years = new Intl.DateTimeFormat("en", { year: "numeric" });
  assert.deepEqual([years.format(), years.formatToParts()[0].value], ["2001", "2001"]);
}
