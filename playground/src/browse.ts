// The searchable list of bundled scenarios.

import { byId } from "./dom";
import { leadingComment } from "./edits";
import type { Bundled } from "./messages";

const FEATURED = ["raft/lecture", "raft/leader-crash", "raft/figure-8", "kafka/acks", "lessons/vector-clocks"];

/** The scenarios whose name, title or leading comment has every word. Matches in the name or title come first. */
export function search(library: Bundled[], query: string): Bundled[] {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return [...new Set([...FEATURED.flatMap((name) => library.filter((one) => one.name === name)), ...library])];
  const matching = (text: (one: Bundled) => string): Bundled[] => library.filter((one) => words.every((word) => text(one).toLowerCase().includes(word)));
  return [...new Set([...matching(({ name, title }) => `${name} ${title}`), ...matching(({ name, title, text }) => `${name} ${title} ${leadingComment(text)}`)])];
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
