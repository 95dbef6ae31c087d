// WebAssembly has a 32-bit `usize`. No run may depend on that.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { setKey } from "../src/edits";
import { instantiate, type Engine } from "../src/engine";
import type { Reply, Scenario } from "../src/messages";
import { library, native, readAsset, root } from "./site";

const engines: Engine[] = [];

async function run(scenario: Scenario, module: number): Promise<{ result: string; expanded: string | null }> {
  engines[module] ??= await instantiate(await WebAssembly.compile(readAsset(`engine-${module}.wasm`)));
  const replies: Reply[] = [];
  try {
    engines[module]({ command: "digest", ...scenario }, (reply) => replies.push(reply));
  } catch {
    delete engines[module];
  }
  const [first, last] = [replies[0], replies.at(-1)];
  if (last?.type === "redirect") return run(scenario, last.module);
  return { result: last?.type === "finished" ? last.digest : JSON.stringify(last), expanded: first?.type === "loaded" ? first.expanded : null };
}

/** The course's scenarios have no golden digests, because their steps check them. */
function nativeDigest(name: string): string {
  assert.match(name, /^course\//, `${name} has no golden digest`);
  const out = mkdtempSync(join(tmpdir(), "digest-"));
  const { digest } = JSON.parse(native("run", name, "--seed", "1", "--json", "--no-trace", "--out", out)) as { digest: string };
  rmSync(out, { recursive: true });
  return digest;
}

test("every bundled scenario and its downloaded form have the golden digest", async () => {
  const golden = [...readFileSync(join(root, "tests/golden/digests.txt"), "utf8").matchAll(/^(\S+)(?: --point (\d+))? 1 (\w{16})$/gm)];
  const mismatches: string[] = [];
  for (const { name, text, module } of library) {
    const [, , point = "1", digest = nativeDigest(name)] = golden.findLast((line) => line[1] === name) ?? [];
    const { result, expanded } = await run({ name, text: setKey(text, "seed", "1"), point: Number(point) }, module);
    const downloaded = expanded ? (await run({ name: "scenario", text: expanded, point: 1 }, module)).result : result;
    if (result !== digest || downloaded !== digest) mismatches.push(`${name}: expected ${digest}, got ${result}, downloaded ${downloaded}`);
  }
  assert.ok(library.length > 200);
  assert.deepEqual(mismatches, []);
});
