// The page of the programming labs.

import { fetchCompressed } from "../assets";
import { byId, download, showText } from "../dom";
import { readText } from "../file";
import { Actions, showPane } from "./actions";
import type { Lab } from "./messages";
import { Tasks } from "./tasks";
import { Work } from "./work";

const showError = (error: unknown): void => showText("notice", (error as Error).message);

function on(id: string, type: "click" | "change", handler: () => unknown): void {
  byId(id).addEventListener(type, () => void (async () => handler())().catch(showError));
}

async function openFile(work: Work, open: () => Promise<void>): Promise<void> {
  const input = byId<HTMLInputElement>("file");
  const [file] = input.files!;
  input.value = "";
  if (!file) return;
  const language = /\.py$/i.test(file.name) ? "python" : /\.[cm]?js$/i.test(file.name) ? "javascript" : undefined;
  if (!language) throw new Error(`${file.name} is not a .py or .js file.`);
  const text = await readText(file);
  showText("notice", "");
  if (language !== work.language) {
    history.pushState(null, "", `#lab=${work.lab.name}&language=${language}`);
    await open();
  }
  work.replaceOwn(text, file.name);
}

async function copyLink(work: Work): Promise<void> {
  const link = await work.link();
  try {
    await navigator.clipboard.writeText(link);
    byId("status").textContent = "Link copied";
  } catch {
    // The clipboard needs HTTPS and the user's permission.
    prompt("Copy this link:", link);
  }
}

async function main(): Promise<void> {
  const labs = JSON.parse(new TextDecoder().decode(await fetchCompressed("labs.json.gz"))) as Lab[];
  const [lab, language] = [byId<HTMLSelectElement>("lab"), byId<HTMLSelectElement>("language")];
  lab.append(...labs.map(({ name }) => new Option(name, name)));
  const tasks = new Tasks((action, task, seed) => actions.runTask(action, task, seed));
  const work = new Work(labs, () => tasks.markStale(), () => actions.check());
  const actions = new Actions(work, tasks);
  const open = async (): Promise<void> => {
    showText("notice", "");
    await work.open(location.hash).catch(showError);
    actions.reset();
  };
  for (const id of ["lab", "language"]) on(id, "change", () => (location.hash = `lab=${lab.value}&language=${language.value}`));
  on("check", "click", () => actions.check());
  on("cancel", "click", () => actions.cancel());
  on("show-tasks", "click", () => showPane("tasks"));
  on("show-run", "click", () => showPane("run"));
  on("toggle-editor", "click", () => (byId("toggle-editor").ariaPressed = String(!document.body.classList.toggle("no-editor"))));
  on("open", "click", () => byId("file").click());
  on("file", "change", () => openFile(work, open));
  on("download", "click", () => download(work.program.file, work.editor.text));
  on("share", "click", () => copyLink(work));
  on("starter", "click", () => work.replaceOwn(work.starter, "the starter"));
  on("keep-shared", "click", () => work.replaceOwn(work.editor.text, "the shared program"));
  on("leave-shared", "click", () => (location.hash = work.address));
  addEventListener("hashchange", open);
  await open();
}

main().catch(showError);
