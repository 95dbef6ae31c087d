// Edits scenario text, keeping its comments and layout. The text must be valid TOML.

import { getStaticTOMLValue, parseTOML, type AST } from "toml-eslint-parser";

type Value = string | number | Value[] | { [key: string]: Value };
export type Fault = Record<string, Value>;

const UNITS: Record<string, number> = { s: 1e9, ms: 1e6, us: 1e3, ns: 1 };

/** Formats nanoseconds as a scenario duration. */
export function duration(ns: number): string {
  const [unit, size] = Object.entries(UNITS).find(([, least]) => ns >= least) ?? ["s", 1e9];
  return `${ns / size}${unit}`;
}

/** The inverse of `duration`. Returns NaN for any other form. */
function nanoseconds(value: Value | undefined): number {
  const match = /^([\d.]+)([mun]?s)$/.exec(String(value));
  return match ? Math.round(Number(match[1]) * UNITS[match[2]]) : NaN;
}

function format(value: Value): string {
  if (Array.isArray(value)) return `[${value.map(format).join(", ")}]`;
  return typeof value === "object" ? `{ ${pairs(value).join(", ")} }` : JSON.stringify(value);
}

const pairs = (table: Fault): string[] => Object.entries(table).map(([key, value]) => `${key} = ${format(value)}`);
const splice = (text: string, [from, to]: number[], insert: string): string => text.slice(0, from) + insert + text.slice(to ?? from);
const topLevel = (text: string): (AST.TOMLKeyValue | AST.TOMLTable)[] => parseTOML(text, { tomlVersion: "1.1" }).body[0].body;
const keyOf = (node: AST.TOMLKeyValue | AST.TOMLTable): string => getStaticTOMLValue(node.key).join(".");
const lineEnd = (text: string, from: number): number => `${text}\n`.indexOf("\n", from);

/** Sets a top-level key to a TOML value, or removes it. */
export function setKey(text: string, key: string, value: string | undefined): string {
  const keys = topLevel(text).filter((node) => node.type === "TOMLKeyValue");
  const old = keys.find((node) => keyOf(node) === key);
  if (value === undefined) return old ? splice(text, [old.range[0], lineEnd(text, old.range[1]) + 1], "") : text;
  if (old) return splice(text, old.value.range, value);
  const last = keys.at(-1);
  return last ? splice(text, [lineEnd(text, last.range[1])], `\n${key} = ${value}`) : `${key} = ${value}\n${text}`;
}

/** Adds a fault or a request after the existing ones. */
export function addFault(text: string, fault: Fault, list: "fault" | "request" = "fault"): string {
  const last = topLevel(text).findLast((node) => keyOf(node).split(".")[0] === list);
  if (last?.type === "TOMLKeyValue" && last.value.type === "TOMLArray") {
    const element = last.value.elements.at(-1);
    return element ? splice(text, [element.range[1]], `, ${format(fault)}`) : addFault(setKey(text, list, undefined), fault, list);
  }
  return splice(text, [last ? lineEnd(text, last.range[1]) : text.trimEnd().length], `\n\n[[${list}]]\n${pairs(fault).join("\n")}`);
}

/** A fault with a fixed start time. */
export interface TimedFault {
  fault: Fault;
  from: number;
  to: number;
  /** Returns the scenario text with the fault ending at this time. */
  endAt(time: number): string;
}

export function timedFaults(text: string): TimedFault[] {
  const tables = topLevel(text).filter((node) => keyOf(node) === "fault").flatMap((node): (AST.TOMLTable | AST.TOMLInlineTable)[] => {
    if (node.type === "TOMLTable") return [node];
    return node.value.type === "TOMLArray" ? node.value.elements.filter((element) => element.type === "TOMLInlineTable") : [];
  });
  return tables.flatMap((table) => {
    const fault = Object.fromEntries(table.body.map((node) => [keyOf(node), getStaticTOMLValue(node.value)])) as Fault;
    const from = nanoseconds(fault["at"]);
    const to = "for" in fault ? from + nanoseconds(fault["for"]) : Infinity;
    if (!(from < to) || Object.keys(fault).some((key) => /^(every|on)\b/.test(key))) return [];
    const endAt = (time: number): string => {
      const value = format(duration(time - from));
      const old = table.body.find((node) => keyOf(node) === "for");
      if (old) return splice(text, old.value.range, value);
      const end = table.body.at(-1)!.range[1];
      return table.type === "TOMLTable" ? splice(text, [lineEnd(text, end)], `\nfor = ${value}`) : splice(text, [end], `, for = ${value}`);
    };
    return [{ fault, from, to, endAt }];
  });
}

/** The comment block at the top of a scenario. */
export function leadingComment(text: string): string {
  return /^(?:#.*\n)*/.exec(text)![0];
}
