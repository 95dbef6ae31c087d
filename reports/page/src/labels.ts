// Display text for trace rows. Stored traces and script output fix the engine's own wording.

import PHRASES from "../../src/trace/phrases.json";
import type { Trace } from "./trace";
import { Kind } from "./unpack";
import { shorten } from "./words";

const BY_KIND: Record<number, string[][]> = {
  [Kind.Timer]: PHRASES.timer,
  [Kind.Boot]: PHRASES.boot,
  [Kind.Reply]: PHRASES.reply,
  [Kind.Sync]: PHRASES.sync,
  [Kind.Drop]: PHRASES.drop,
  [Kind.Fault]: PHRASES.fault,
};

/** A row's text in standard terms. Messages, events and violations are unchanged. */
export function displayText(trace: Trace, row: number): string {
  const phrases = BY_KIND[trace.c.kind[row]] ?? [];
  return phrases.reduce((text, [stored, shown]) => text.replace(stored, shown), trace.text(row));
}

/** A message's text without its type, as a suffix for a sentence that already names the type. */
export function payload(text: string, type: string): string {
  const rest = (text.split(/\W/, 1)[0] === type ? text.slice(type.length) : text).trim();
  return rest && `: ${rest}`;
}

/** The label of a field in the state table. */
export function fieldLabel(name: string): string {
  return name === "rank" ? "role" : name.replaceAll("_", " ");
}

/** The whole text if it fits, and otherwise its first clause. */
export function abbreviate(text: string, length: number): string {
  return text.length <= length ? text : shorten(text.split(/[,:] |\(| \{/, 1)[0], length);
}

/** The protocol's word for an epoch, as its logs declare it: `term`, `ballot`. */
export function epochName(patterns: readonly string[]): string | undefined {
  // In a pattern, a control character stands for each number.
  return patterns.find((pattern) => /^of \w+ \p{Cc}(,|$)/u.test(pattern))?.split(" ")[1];
}
