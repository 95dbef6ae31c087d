// Starts the playground and binds its controls.

import { fetchCompressed } from "./assets";
import { listScenarios } from "./browse";
import { byId } from "./dom";
import { readText } from "./file";
import { encodeLink, UNNAMED } from "./link";
import type { Bundled } from "./messages";
import { Playground, showError } from "./playground";

function on(event: "click" | "change", id: string, handler: (control: HTMLInputElement) => void | Promise<void>): void {
  byId(id).addEventListener(event, () => Promise.resolve(byId<HTMLInputElement>(id)).then(handler).catch(showError));
}

async function main(): Promise<void> {
  const library = JSON.parse(new TextDecoder().decode(await fetchCompressed("library.json.gz"))) as Bundled[];
  const playground = new Playground(library);
  listScenarios(library, (name) => void playground.navigate(`#scenario=${name}`).catch(showError));
  on("change", "point", ({ value }) => playground.selectPoint(Number(value)));
  on("change", "bug", ({ value }) => playground.set("bug", value ? JSON.stringify(value) : undefined));
  on("change", "seed", (input) => {
    if (input.reportValidity()) playground.set("seed", String(BigInt(input.value)));
  });
  on("click", "run", () => (document.body.dataset["state"] === "busy" ? playground.cancel() : playground.run("report")));
  on("click", "search", () => playground.run("search"));
  on("click", "bug-scenario", () => playground.hunt());
  on("click", "expand", () => playground.expand());
  on("click", "share", () => playground.share());
  on("click", "download", () => playground.save("toml"));
  on("click", "save-report", () => playground.save("html"));
  on("click", "open", () => byId("file").click());
  on("change", "file", async (input) => {
    const file = input.files?.[0];
    input.value = "";
    if (!file) return;
    await playground.navigate(await encodeLink({ name: UNNAMED, text: await readText(file), point: 1 }));
  });
  on("click", "toggle-editor", () => {
    document.body.classList.toggle("no-editor");
    dispatchEvent(new Event("resize"));
  });
  addEventListener("hashchange", () => void playground.open());
  await playground.open();
}

main().catch(showError);
