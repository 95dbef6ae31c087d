// Connects the editor, the engine and the report. Every control edits the text, and every edit starts a run.

import type { Cursor, View } from "../../reports/page/src/host";
import { Actions, type Edit } from "./actions";
import { byId, download, showText } from "./dom";
import { Editor } from "./editor";
import { leadingComment, setKey } from "./edits";
import { faultBar } from "./fault-bar";
import { decodeLink, encodeLink, UNNAMED } from "./link";
import type { Bundled, Loaded, Scenario } from "./messages";
import { nodeMenu } from "./node-menu";
import { showReport } from "./report";
import { Runner } from "./runner";
import { showProgress, showSettings, showStatus } from "./toolbar";

const TYPING_DELAY_MS = 500;

export class Playground {
  private readonly editor = new Editor((isTyping) => void this.run("report", isTyping ? TYPING_DELAY_MS : 0));
  private readonly runner = new Runner();
  private name = UNNAMED;
  private point = 1;
  /** Set while the text is known to be valid. */
  private loaded: Loaded | undefined;
  private html = "";
  private view: View | undefined;
  private request = new AbortController();
  private replay = new AbortController();

  constructor(private readonly library: Bundled[]) {}

  private get scenario(): Scenario {
    return { name: this.name, text: this.editor.text, point: this.point };
  }

  /** The current run as one plain file. */
  private get standaloneText(): string {
    const { text } = this.editor;
    return this.loaded?.expanded ? leadingComment(text) + this.loaded.expanded : text;
  }

  /** Opens the scenario in the URL. */
  async open(command: "report" | "search" = "report"): Promise<void> {
    this.request.abort();
    const { signal } = (this.request = new AbortController());
    try {
      const { scenario, view } = await decodeLink(location.hash, this.library);
      if (signal.aborted) return;
      this.replay.abort();
      [this.name, this.point, this.view] = [scenario.name, scenario.point, view];
      this.runner.module = this.library.find(({ name }) => name === this.name)?.module ?? this.runner.module;
      byId("scenario").textContent = `${this.name} ▾`;
      document.title = `${this.name} · rehearsal playground`;
      this.editor.reset(scenario.text);
      await this.run(command);
    } catch (error) {
      showError(error);
    }
  }

  /** Opens another scenario. The browser's Back button returns to this one, with its edits. */
  async navigate(hash: string, command?: "search"): Promise<void> {
    if (this.editor.text) history.replaceState(null, "", await encodeLink(this.scenario));
    history.pushState(null, "", hash);
    await this.open(command);
  }

  /** Replaces the request in progress, if any. */
  async run(command: "report" | "search", delay = 0): Promise<void> {
    this.request.abort();
    this.replay.abort();
    const { signal } = (this.request = new AbortController());
    this.setLoaded(undefined);
    showText("notice", "");
    showStatus("busy", "Loading");
    try {
      await new Promise((resolve) => setTimeout(resolve, delay));
      const hash = await encodeLink(this.scenario, this.view);
      signal.throwIfAborted();
      history.replaceState(null, "", hash);
      await this.execute(command, signal);
    } catch (error) {
      if (!signal.aborted) showError(error);
    }
  }

  cancel(): void {
    this.request.abort();
    showStatus("stopped", "Cancelled");
  }

  expand(): void {
    this.editor.replace(this.standaloneText);
  }

  selectPoint(point: number): void {
    this.point = point;
    void this.run("report");
  }

  /** Sets a top-level key. The new run opens at its first violation or fault. */
  set(key: "seed" | "bug", value: string | undefined): void {
    this.replay.abort();
    this.view = undefined;
    const text = setKey(this.loaded?.axes.includes(key) ? this.standaloneText : this.editor.text, key, value);
    if (text === this.editor.text) void this.run("report");
    else this.editor.replace(text);
  }

  /** Searches for the enabled bug in the scenario that `rehearsal hunt` uses for it. */
  async hunt(): Promise<void> {
    const bug = this.loaded?.bugs.find(({ enabled }) => enabled);
    const bundled = this.library.find(({ name }) => name === bug?.scenario);
    if (!bug || !bundled) return;
    await this.navigate(await encodeLink({ name: bundled.name, text: setKey(bundled.text, "bug", JSON.stringify(bug.name)), point: 1 }), "search");
  }

  async share(): Promise<void> {
    history.replaceState(null, "", await encodeLink(this.scenario, this.view));
    const status = byId("status").innerText.split(" · ")[0];
    try {
      await navigator.clipboard.writeText(location.href);
      showText("status", `${status} · Link copied`);
    } catch {
      showText("status", `${status} · Copy the link from the address bar`);
    }
  }

  save(format: "toml" | "html"): void {
    download(`${this.name.replace("/", "-")}.${format}`, format === "toml" ? this.standaloneText : this.html);
  }

  private setLoaded(loaded: Loaded | undefined): void {
    this.loaded = loaded;
    byId("settings").disabled = !loaded;
    if (!loaded) return;
    this.editor.showProblems(loaded.problems);
    showSettings(loaded, this.name);
    if (loaded.points.length > 0 && loaded.point !== this.point) showText("notice", `The matrix has no point ${this.point}, so point ${loaded.point} is shown.`);
  }

  private async execute(command: "report" | "search", signal: AbortSignal): Promise<void> {
    const outcome = await this.runner.run({ command, ...this.scenario }, signal, (progress) => {
      if (progress.type === "loaded") this.setLoaded(progress);
      showProgress(progress, this.loaded!.duration);
    });
    switch (outcome.type) {
      case "invalid":
        this.editor.showProblems(outcome.problems);
        document.body.classList.remove("no-editor");
        return showStatus("stopped", "The scenario has errors");
      case "failed":
        throw new Error(`${outcome.message} Download the scenario and use "rehearsal run" for details.`);
      case "searched":
        if (outcome.seed !== null) return this.set("seed", outcome.seed);
        showText("notice", `None of the next ${outcome.tried} seeds fails.`);
        return this.execute("report", signal);
      case "finished":
        await this.show(outcome.html);
        signal.throwIfAborted();
        if (outcome.warnings.length > 0) showText("notice", `The narration does not fit this run: ${outcome.warnings.join("; ")}.`);
        return showStatus("ready", `Digest ${outcome.digest}`);
    }
  }

  private async show(html: string): Promise<void> {
    this.html = html;
    const { signal } = (this.replay = new AbortController());
    let followers: ((cursor: Cursor) => void)[] = [];
    await showReport(html, {
      signal,
      view: this.view,
      isEditable: true,
      opened: (trace, selectNode) => {
        const apply = (edit: Edit, cursor: Cursor): void => (signal.aborted ? undefined : this.apply(edit, cursor));
        const actions = new Actions(this.standaloneText, trace, this.loaded!.heal ?? Infinity);
        followers = [faultBar(trace, actions, this.loaded!.timers, selectNode, apply), nodeMenu(trace, actions, this.loaded!, apply)];
      },
      moved: (cursor) => {
        if (signal.aborted) return;
        this.view = cursor.view;
        for (const follow of followers) follow(cursor);
      },
    });
    // The replay's keyboard shortcuts need the focus, which the previous report may have had.
    if (document.activeElement === document.body) document.querySelector<HTMLElement>(".replay")?.focus({ preventScroll: true });
  }

  /** Scrolls the diagram so that most of it shows the consequences of the edit. */
  private apply(edit: Edit, { view, node }: Cursor): void {
    const length = view.to - view.from;
    const from = Math.max(0, edit.time - length / 5);
    this.view = { ...view, from, to: from + length, now: edit.time, selected: node };
    this.editor.replace(edit.text(), this.standaloneText);
  }
}

export function showError(error: unknown): void {
  showStatus("stopped", "Stopped");
  showText("notice", error instanceof Error ? error.message : String(error));
}
