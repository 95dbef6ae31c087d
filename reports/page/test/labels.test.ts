import assert from "node:assert/strict";
import { test } from "node:test";

import { namePrefix, shortName } from "../src/words";

const labels = (names: string[]): string[] => names.map((name) => shortName(name, 3, names.map(namePrefix)));

test("nodes of different roles get different labels", () => {
  assert.deepEqual(labels(["controller1", "coordinator1", "consumer1", "broker1", "broker12"]), ["cont1", "coo1", "cons1", "b1", "b12"]);
  assert.deepEqual(labels(["n1", "name1", "namenode1"]), ["n1", "name1", "namen1"]);
  assert.deepEqual(labels(["controller", "consumer", "observer"]), ["cont…", "cons…", "ob…"]);
});
