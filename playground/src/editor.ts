// The scenario editor. Its history also covers edits made by the toolbars.

import { defaultKeymap, history, historyKeymap, isolateHistory, redo, redoDepth, undo, undoDepth } from "@codemirror/commands";
import { StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { toml } from "@codemirror/legacy-modes/mode/toml";
import { setDiagnostics } from "@codemirror/lint";
import { EditorState } from "@codemirror/state";
import { drawSelection, EditorView, keymap, lineNumbers } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";

import { byId, showText } from "./dom";
import type { Problems } from "./messages";

function changedLines(old: string, text: string): { from: number; to: number; insert: string } {
  const [before, after] = [old, text].map((one) => one.split(/(?<=\n)/));
  let from = 0;
  while (before.length > 0 && before[0] === after[0]) {
    from += before.shift()!.length;
    after.shift();
  }
  while (before.length > 0 && before.at(-1) === after.at(-1)) {
    before.pop();
    after.pop();
  }
  return { from, to: from + before.join("").length, insert: after.join("") };
}

export class Editor {
  private readonly view = new EditorView({ parent: byId("editor") });

  constructor(private readonly onChange: (isTyping: boolean) => void) {
    byId("undo").addEventListener("click", () => undo(this.view));
    byId("redo").addEventListener("click", () => redo(this.view));
    this.reset("");
  }

  get text(): string {
    return this.view.state.doc.toString();
  }

  /** Starts a new document with an empty history. */
  reset(text: string): void {
    const extensions = [
      lineNumbers(),
      history(),
      drawSelection(),
      keymap.of([...defaultKeymap, ...historyKeymap]),
      StreamLanguage.define(toml),
      syntaxHighlighting(classHighlighter),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "Scenario text" }),
      EditorView.updateListener.of(({ docChanged, transactions }) => {
        if (!docChanged) return;
        this.updateButtons();
        this.onChange(transactions.some((one) => one.isUserEvent("input") || one.isUserEvent("delete")));
      }),
    ];
    this.view.setState(EditorState.create({ doc: text, extensions }));
    this.updateButtons();
  }

  /** Replaces the text as one undo step, and selects the lines that differ from `base`. */
  replace(text: string, base = this.text): void {
    const { from, insert } = changedLines(base, text);
    const head = from + insert.trimEnd().length;
    this.view.dispatch({
      changes: changedLines(this.text, text),
      selection: { anchor: from, head },
      effects: EditorView.scrollIntoView(head, { yMargin: 80 }),
      annotations: isolateHistory.of("full"),
    });
  }

  showProblems({ text, diagnostics }: Problems): void {
    this.view.dispatch(setDiagnostics(this.view.state, diagnostics));
    showText("problems", diagnostics.length > 0 && diagnostics.every(({ severity }) => severity === "info") ? "" : text.trim());
  }

  private updateButtons(): void {
    byId("undo").disabled = undoDepth(this.view.state) === 0;
    byId("redo").disabled = redoDepth(this.view.state) === 0;
  }
}
