import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeLink, encodeLink, MAX_TEXT_BYTES } from "../src/link";

const LIBRARY = [{ name: "a/b", title: "", text: "bundled", protocol: "a", module: 0 }];
const SCENARIO = { name: "a/b", text: 'title = "é😀 & #+%"\n', point: 3 };

test("a link restores its scenario", async () => {
  assert.deepEqual((await decodeLink(await encodeLink(SCENARIO), LIBRARY)).scenario, SCENARIO);
  assert.equal((await decodeLink("#scenario=a/b", LIBRARY)).scenario.text, "bundled");
  assert.equal((await decodeLink(await encodeLink({ ...SCENARIO, name: "a;b" }), LIBRARY)).scenario.name, "scenario");
});

test("a bad link names the cause", async () => {
  await assert.rejects(decodeLink((await encodeLink(SCENARIO)).slice(0, -4), LIBRARY), /incomplete/);
  await assert.rejects(decodeLink(await encodeLink({ ...SCENARIO, text: "#".repeat(MAX_TEXT_BYTES + 1) }), LIBRARY), /exceeds 1 MiB/);
  await assert.rejects(decodeLink("#scenario=x", LIBRARY), /no scenario named "x"/);
  await assert.rejects(decodeLink("#scenario=a/b&point=-1", LIBRARY), /matrix point/);
});
