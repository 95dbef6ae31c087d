// The open program: the student's own, which the browser stores, or one from a shared link, which it never stores.

import { byId, showText } from "../dom";
import { decodeLink, encodeLink } from "../link";
import { Editor } from "./editor";
import { compile } from "./javascript/compile";
import type { Lab, Language } from "./messages";

const LANGUAGE_KEY = "rehearsal-lab:language";

function stored(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    return null; // The first edit reports that nothing can be saved.
  }
}

export class Work {
  lab: Lab;
  language: Language = "python";
  readonly editor: Editor;
  private isShared = false;

  constructor(private readonly labs: Lab[], onEdit: () => void, onCheck: () => void) {
    this.lab = labs[0];
    this.editor = new Editor(() => (this.save(), onEdit()), onCheck);
    // Follow edits in another tab, so that an edit here does not overwrite them.
    addEventListener("storage", ({ key, newValue }) => {
      if (key !== this.key || newValue === null || this.isShared) return;
      this.editor.load(newValue, this.language);
      onEdit();
    });
  }

  /** The file name for `rehearsal grade`, and the text that a worker runs. */
  get program(): { language: Language; file: string; source: string } {
    const { language, editor: { text } } = this;
    const { file, script } = language === "python" ? { file: "node.py", script: text } : compile(text);
    return { language, file, source: script };
  }

  get starter(): string {
    return this.lab.starters[this.language];
  }

  get address(): string {
    return `#lab=${this.lab.name}&language=${this.language}`;
  }

  private get key(): string {
    return `rehearsal-lab:${this.lab.name}:${this.language}`;
  }

  /** Opens what a URL fragment names. If that throws, the student's own program is open. */
  async open(hash: string): Promise<void> {
    const fields = new URLSearchParams(hash.slice(1));
    const [name, language] = [fields.get("lab") ?? this.lab.name, fields.get("language") ?? stored(LANGUAGE_KEY) ?? this.language];
    this.lab = this.labs.find((lab) => lab.name === name) ?? this.lab;
    if (language === "python" || language === "javascript") this.language = language;
    this.show(undefined);
    if (name !== this.lab.name) throw new Error(`There is no lab named "${name}".`);
    if (language !== this.language) throw new Error(`The labs have no language named "${language}". Use python or javascript.`);
    if (!fields.has("text")) return;
    const { text } = (await decodeLink(hash, [])).scenario;
    if (hash === location.hash) this.show(text);
  }

  /** Leaves a shared program for the student's own. */
  openOwn(): void {
    history.pushState(null, "", this.address);
    this.show(undefined);
  }

  async link(): Promise<string> {
    const packed = new URLSearchParams(await encodeLink({ name: "", text: this.editor.text, point: 1 })).get("text");
    return new URL(`${this.address}&text=${packed}`, location.href).href;
  }

  /** Replaces the student's own program, after asking if that would discard work. */
  replaceOwn(text: string, source: string): void {
    const own = this.isShared ? (stored(this.key) ?? this.starter) : this.editor.text;
    if (own !== this.starter && own !== text && !confirm(`Replace your program for this lab with ${source}?`)) return;
    if (this.isShared) this.openOwn();
    this.editor.replace(text);
  }

  private show(shared: string | undefined): void {
    this.isShared = shared !== undefined;
    this.editor.load(shared ?? stored(this.key) ?? this.starter, this.language);
    byId("shared").hidden = !this.isShared;
    byId<HTMLSelectElement>("lab").value = this.lab.name;
    byId<HTMLSelectElement>("language").value = this.language;
  }

  private save(): void {
    if (this.isShared) return;
    try {
      localStorage.setItem(this.key, this.editor.text);
      localStorage.setItem(LANGUAGE_KEY, this.language);
    } catch {
      showText("notice", "This browser cannot save your program. Download it before you leave the page.");
    }
  }
}
