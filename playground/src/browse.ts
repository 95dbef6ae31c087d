// The searchable list of bundled scenarios.

import { byId } from "./dom";
import { leadingComment } from "./edits";
import type { Bundled } from "./messages";

const FEATURED = ["raft/lecture", "raft/leader-crash", "raft/figure-8", "kafka/acks", "lessons/vector-clocks"];
const ABBREVIATIONS = new Map([["2pc", "two-phase"], ["3pc", "three-phase"]]);

/** The scenarios whose name, title or leading comment has every word. Whole words come first, and then matches in the name or title. */
export function search(library: Bundled[], query: string): Bundled[] {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean).map((word) => ABBREVIATIONS.get(word) ?? word);
  if (words.length === 0) return [...new Set([...FEATURED.flatMap((name) => library.filter((one) => one.name === name)), ...library])];
  const texts = [({ name, title }: Bundled): string => `${name} ${title}`, ({ name, title, text }: Bundled): string => `${name} ${title} ${leadingComment(text)}`];
  const tests = [(text: string, word: string): boolean => text.split(/\W+/).includes(word), (text: string, word: string): boolean => text.includes(word)];
  return [...new Set(tests.flatMap((has) => texts.flatMap((text) => library.filter((one) => words.every((word) => has(text(one).toLowerCase(), word))))))];
}

/** Fills the dialog, and calls `choose` with the name of the scenario that the user selects. */
export function listScenarios(library: Bundled[], choose: (name: string) => void): void {
  const [dialog, query, list] = [byId<HTMLDialogElement>("browser"), byId<HTMLInputElement>("query"), byId<HTMLElement>("matches")];
  const show = (): void => {
    const found = search(library, query.value);
    byId("match-count").textContent = `${found.length} of ${library.length} scenarios`;
    list.replaceChildren(...found.map(({ name, title }) => {
      const button = Object.assign(document.createElement("button"), { value: name });
      button.append(Object.assign(document.createElement("code"), { textContent: name }), title);
      button.addEventListener("click", () => {
        dialog.close();
        choose(name);
      });
      return button;
    }));
  };
  query.addEventListener("input", show);
  query.addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    // Otherwise the key would also press the button that regains the focus.
    event.preventDefault();
    list.querySelector("button")?.click();
  });
  dialog.addEventListener("keydown", (event) => event.stopPropagation());
  byId("scenario").addEventListener("click", () => dialog.showModal());
  byId("close-browser").addEventListener("click", () => dialog.close());
  show();
  if (location.hash === "#browse") dialog.showModal();
}
