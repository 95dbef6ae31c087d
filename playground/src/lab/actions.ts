// Check, Run and Shrink. One runs at a time, and only these start the student's program.

import { byId, download, showText } from "../dom";
import type { Progress, Request, Results, Size } from "./messages";
import { Sandbox, sandboxedFrame } from "./sandbox";
import type { Tasks } from "./tasks";
import type { Work } from "./work";

type Serve = <R extends Request>(request: R, onProgress?: (progress: Progress) => void) => Promise<Results[R["command"]]>;

const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? "" : "s"}`;
const describe = (size: Size): string => [counted(size.servers, "server"), counted(size.faults, "fault"), counted(size.operations, "operation")].join(", ");
const setStatus = (text: string): void => void (byId("status").textContent = text);

/** Moves a report's replay below its verdict, and shrinks the report to fit beside the editor. */
function withReplayFirst(html: string): string {
  const page = new DOMParser().parseFromString(html, "text/html");
  const replay = page.getElementById("replay");
  if (replay) page.querySelector("main header")?.after(replay);
  page.head.append(Object.assign(page.createElement("style"), { textContent: "body { font-size: 15px; } main { padding-top: .5rem; } h1, #replay > h2 { display: none; } #replay { margin-top: .8rem; }" }));
  return `<!doctype html>${page.documentElement.outerHTML}`;
}

export function showPane(pane: "tasks" | "run"): void {
  for (const name of ["tasks", "run"]) {
    byId(`${name}-pane`).hidden = name !== pane;
    byId(`show-${name}`).ariaPressed = String(name === pane);
  }
}

export class Actions {
  private readonly sandbox = new Sandbox();
  private current = new AbortController();
  /** The scenario of the Replay pane. */
  private shown = { name: "", text: "" };
  /** The best result of the shrinking in progress. */
  private smallest: { name: string; text: string; size: Size } | undefined;

  constructor(private readonly work: Work, private readonly tasks: Tasks) {
    byId("download-scenario").addEventListener("click", () => download(`${this.shown.name}.toml`, this.shown.text));
    byId("run-again").addEventListener("click", () => this.perform((serve, file) => this.replay(serve, this.shown.name, this.shown.text, file, [])));
    byId("keep-smallest").addEventListener("click", () => {
      const { name, text, size } = this.smallest!;
      void this.perform((serve, file) => this.replay(serve, name, text, file, [`Shrinking was stopped at ${describe(size)}.`]));
    });
  }

  cancel(): void {
    this.current.abort();
    this.finish("Cancelled");
  }

  /** Cancels any action, and removes the results of the previous program. */
  reset(): void {
    this.current.abort();
    this.finish("");
    this.tasks.show(this.work.lab);
    byId("report").replaceChildren();
    byId("show-run").disabled = true;
    showPane("tasks");
  }

  check(): Promise<void> {
    return this.perform(async (serve) => {
      this.tasks.clear();
      showPane("tasks");
      const { text } = this.work.editor;
      let task = "";
      await serve({ command: "check", lab: this.work.lab.name }, (progress) => {
        if (progress.type === "checking") task = progress.task;
        if (progress.type === "running") setStatus(`Checking ${task} with seed ${progress.seed}`);
        if (progress.type === "graded") this.tasks.grade(progress);
      });
      if (text !== this.work.editor.text) this.tasks.markStale();
      return this.tasks.score;
    });
  }

  runTask(action: "run" | "shrink", task: string, seed: string): Promise<void> {
    return this.perform(async (serve, file) => {
      const { text } = await serve({ command: "scenario", lab: this.work.lab.name, task, seed });
      if (action === "run") return this.replay(serve, task, text, file, []);
      const name = `${task}-minimal`;
      let runs = 0;
      const shrunk = await serve({ command: "shrink", name: task, text }, (progress) => {
        if (progress.type === "running") runs++;
        if (progress.type === "smaller") this.smallest = { name, ...progress };
        byId("keep-smallest").hidden = !this.smallest;
        if (runs > 0) setStatus(`Shrinking, run ${runs}${this.smallest ? `: ${describe(this.smallest.size)}` : ""}`);
      });
      return this.replay(serve, name, shrunk.text, file, [`Shrunk from ${describe(shrunk.before)} to ${describe(shrunk.after)}.`, ...shrunk.explanation]);
    });
  }

  private async replay(serve: Serve, name: string, text: string, file: string, explanation: string[]): Promise<string> {
    let log: string[] = [];
    const { verdict, digest, html } = await serve({ command: "run", name, text, file }, (progress) => {
      if (progress.type === "running") setStatus(`Running ${name} with seed ${progress.seed}`);
      if (progress.type === "log") log = progress.lines;
    });
    this.shown = { name, text };
    showText("explanation", explanation.join("\n"));
    byId("log-title").textContent = `Log (stderr): ${counted(log.length, "line")}`;
    byId("log").textContent = log.join("\n");
    byId("show-run").disabled = false;
    const hadFocus = byId("tasks-pane").contains(document.activeElement);
    showPane("run");
    if (hadFocus) byId("show-run").focus();
    byId("report").replaceChildren(Object.assign(sandboxedFrame({ html: withReplayFirst(html) }), { title: "Report and replay", allow: "fullscreen *" }));
    return `${name}: ${verdict}, digest ${digest}`;
  }

  /** Runs an action on the program as it is now. The action returns the final status. */
  private async perform(action: (serve: Serve, file: string) => Promise<string>): Promise<void> {
    this.current.abort();
    this.finish("");
    const { signal } = (this.current = new AbortController());
    const { program } = this.work;
    document.body.dataset["state"] = "busy";
    byId("cancel").hidden = false;
    showText("notice", "");
    setStatus(program.language === "python" ? "Starting Python" : "Starting");
    try {
      this.finish(await action((request, onProgress = () => {}) => this.sandbox.serve(request, program, signal, onProgress), program.file));
    } catch (error) {
      if (signal.aborted) return;
      showText("notice", (error as Error).message);
      this.finish("Stopped");
    }
  }

  private finish(status: string): void {
    const buttons = [byId("cancel"), byId("keep-smallest")];
    if (buttons.some((button) => button === document.activeElement)) byId("check").focus();
    for (const button of buttons) button.hidden = true;
    this.smallest = undefined;
    document.body.dataset["state"] = "ready";
    setStatus(status);
  }
}
