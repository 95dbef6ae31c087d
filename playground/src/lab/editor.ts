// The program editor.

import { defaultKeymap, history, historyKeymap, indentWithTab, isolateHistory } from "@codemirror/commands";
import { bracketMatching, indentOnInput, indentUnit, StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { javascript } from "@codemirror/legacy-modes/mode/javascript";
import { python } from "@codemirror/legacy-modes/mode/python";
import { EditorState } from "@codemirror/state";
import { EditorView, keymap, lineNumbers } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";

import { byId } from "../dom";
import type { Language } from "./messages";

const MODES = { python: { parser: python, indent: "    " }, javascript: { parser: javascript, indent: "  " } };

export class Editor {
  private readonly view = new EditorView({ parent: byId("editor") });

  constructor(private readonly onEdit: () => void, private readonly onCheck: () => void) {}

  get text(): string {
    return this.view.state.doc.toString();
  }

  /** Starts a new document with an empty history. This is not an edit. */
  load(doc: string, language: Language): void {
    const check = { key: "Mod-Enter", run: () => (this.onCheck(), true) };
    const extensions = [
      keymap.of([check, indentWithTab, ...defaultKeymap, ...historyKeymap]),
      StreamLanguage.define(MODES[language].parser),
      indentUnit.of(MODES[language].indent),
      [lineNumbers(), history(), indentOnInput(), bracketMatching(), syntaxHighlighting(classHighlighter)],
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "Program", "aria-describedby": "editor-help" }),
      EditorView.updateListener.of(({ docChanged }) => docChanged && this.onEdit()),
    ];
    this.view.setState(EditorState.create({ doc, extensions }));
  }

  /** Replaces the text as one edit that can be undone. */
  replace(insert: string): void {
    this.view.dispatch({ changes: { from: 0, to: this.view.state.doc.length, insert }, annotations: isolateHistory.of("full") });
    this.view.focus();
  }
}
