// The messages between the page and the Rust code in `engine/`. Times are in nanoseconds.

import type { Diagnostic } from "@codemirror/lint";

/** Everything that determines a run. */
export interface Scenario {
  /** The bundled scenario that the text started from. `extends` is relative to it. */
  name: string;
  text: string;
  /** The matrix point, counted from 1. */
  point: number;
}

export interface Request extends Scenario {
  command: "digest" | "report" | "search";
}

export interface Bundled {
  name: string;
  title: string;
  text: string;
  protocol: string;
  module: number;
}

export interface Problems {
  /** The diagnostics as the command line prints them. */
  text: string;
  diagnostics: Diagnostic[];
}

/** Describes a valid scenario before it runs. */
export interface Loaded {
  type: "loaded";
  problems: Problems;
  protocol: string;
  seed: string;
  duration: number;
  heal: number | null;
  timers: string[];
  /** The nodes that accept operations, and the types of operation. */
  clients: string[];
  operations: string[];
  bugs: { name: string; description: string; enabled: boolean; scenario: string }[];
  axes: string[];
  points: string[];
  point: number;
  /** The same run as one plain file, if the text has a matrix or a swarm or refers to other files. */
  expanded: string | null;
}

export type Progress = Loaded | { type: "running"; now: number } | { type: "searching"; tried: number; total: number };

/** The last reply to a request. */
export type Outcome =
  | { type: "library"; scenarios: Bundled[]; modules: number }
  | { type: "redirect"; module: number }
  | { type: "invalid"; problems: Problems }
  | { type: "finished"; digest: string; html: string; warnings: string[] }
  | { type: "searched"; tried: number; seed: string | null }
  | { type: "failed"; message: string };

export type Reply = Progress | Outcome;

export function isProgress(reply: Reply): reply is Progress {
  return reply.type === "loaded" || reply.type === "running" || reply.type === "searching";
}
