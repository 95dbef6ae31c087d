// Labels made from the texts of rows and fields.

import type { Trace } from "./trace";
import { shorten } from "./words";

/** A message's text without its type, as a suffix for a sentence that already names the type. */
export function payload(text: string, type: string): string {
  const rest = (text.split(/\W/, 1)[0] === type ? text.slice(type.length) : text).trim();
  return rest && `: ${rest}`;
}

/** A text without its leading `label: `. */
export function withoutLabel(text: string): string {
  return text.replace(/^[^:]*: /, "");
}

/** The first violated property that a text names, or else the text. */
export function violatedProperty({ facts }: Trace, text: string): string {
  const properties = new Set([...facts.violations.map(({ property }) => property), ...facts.expected_violations]);
  return text.split(/[\s:,]+/).find((word) => properties.has(word)) ?? text;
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
