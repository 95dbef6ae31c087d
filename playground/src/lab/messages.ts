// The messages between the page, the grader (`playground/lab`) and the workers that run nodes.

export type Language = "python" | "javascript";
export type Verdict = "pass" | "fail" | "inconclusive";

export interface Task {
  id: string;
  question: string;
  points: number;
  /** The seeds on which the task is graded. */
  seeds: string[];
}

export interface Lab {
  name: string;
  title: string;
  tasks: Task[];
  starters: Record<Language, string>;
}

export interface Grade {
  task: string;
  verdict: Verdict;
  feedback: string;
  /** The failing run, as a scenario file. */
  counterexample: string | null;
}

export type Size = Record<"faults" | "servers" | "clients" | "operations" | "events", number>;

export type Request =
  | { command: "list" }
  | { command: "check"; lab: string }
  | { command: "scenario"; lab: string; task: string; seed: string }
  | { command: "run"; name: string; text: string; file: string }
  | { command: "shrink"; name: string; text: string };

/** The last reply to each command, unless it fails. */
export interface Results {
  list: { type: "labs"; labs: Lab[] };
  check: { type: "checked" };
  scenario: { type: "scenario"; text: string };
  run: { type: "ran"; verdict: Verdict; digest: string; html: string };
  shrink: { type: "shrunk"; text: string; explanation: string[]; before: Size; after: Size };
}

export type Progress =
  | { type: "ready" }
  | { type: "running"; seed: string }
  | { type: "checking"; task: string }
  | ({ type: "graded" } & Grade)
  | { type: "smaller"; text: string; size: Size }
  | { type: "log"; lines: string[] };

export type Reply = Progress | Results[keyof Results] | { type: "failed"; message: string };

export interface Interpreter {
  wasm: ArrayBuffer;
  stdlib: ArrayBuffer;
  /** The memory of an interpreter that has imported the launcher's modules. */
  snapshot?: Uint8Array;
}

/** What the grader needs to run one language. It cannot download anything itself. */
export interface Runtime {
  engine: ArrayBuffer;
  /** The script of a node's worker. */
  worker: string;
  python?: Interpreter;
}

export type ToGrader = { runtime: Runtime } | { request: Request; source: string };

export type ToNode = { type: "start"; source: string; python?: Interpreter | undefined } | { type: "stdin"; text: string };

export type FromNode =
  | { type: "started"; snapshot?: Uint8Array | undefined }
  /** `isIdle` means that the node now waits for input. */
  | { type: "output"; stdout: string; stderr: string; isIdle: boolean }
  | { type: "exited"; code: number }
  /** The program needs something that the browser lacks. `reason` continues "the program". */
  | { type: "refused"; reason: string };
