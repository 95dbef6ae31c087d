// Locates the built site and the native binary.

import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { gunzipSync } from "node:zlib";

import type { Bundled } from "../src/messages";

export const root = resolve("..");
const target = resolve(root, process.env["CARGO_TARGET_DIR"] ?? "target");
export const site = join(target, "site");
export const readAsset = (file: string): Buffer => gunzipSync(readFileSync(join(site, `${file}.gz`)));
export const library = JSON.parse(readAsset("library.json").toString()) as Bundled[];

/** Runs the native binary and returns its standard output. */
export function native(...args: string[]): string {
  const { stdout, stderr, error } = spawnSync(process.env["REHEARSAL"] ?? join(target, "release", "rehearsal"), args, { encoding: "utf8" });
  if (!stdout) throw error ?? new Error(stderr);
  return stdout;
}
