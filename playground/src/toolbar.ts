// Fills the menus and the status line.

import { span } from "../../reports/page/src/words";
import { byId, showText } from "./dom";
import type { Loaded, Progress } from "./messages";

export function showSettings({ seed, bugs, points, point, expanded }: Loaded, name: string): void {
  byId<HTMLInputElement>("seed").value = seed;
  const bug = bugs.find(({ enabled }) => enabled);
  const options = bugs.map((one) => Object.assign(new Option(one.name, one.name, false, one === bug), { title: one.description }));
  byId("bug").replaceChildren(new Option("none", ""), ...options);
  byId("point").replaceChildren(...points.map((label, index) => new Option(label, String(index + 1), false, index + 1 === point)));
  byId("point").parentElement!.hidden = points.length === 0;
  byId("expand").hidden = expanded === null;
  showText("bug-description", bug?.description ?? "");
  showText("bug-scenario", bug && bug.scenario !== name ? `Find this bug in ${bug.scenario}` : "");
}

/** Only the state `ready` has a report that matches the text. */
export function showStatus(state: "busy" | "ready" | "stopped", text: string): void {
  document.body.dataset["state"] = state;
  byId("status").textContent = text;
  byId("run").textContent = state === "busy" ? "Cancel" : "Run";
  byId("progress").removeAttribute("value");
  byId("save-report").disabled = state !== "ready";
  if (state === "stopped") document.getElementById("replay")?.classList.remove("full");
}

export function showProgress(progress: Progress, duration: number): void {
  const bar = byId<HTMLProgressElement>("progress");
  if (progress.type === "searching") {
    byId("status").textContent = `Trying seed ${progress.tried} of ${progress.total}`;
    bar.value = progress.tried / progress.total;
  } else {
    const now = progress.type === "running" ? progress.now : 0;
    byId("status").textContent = `Simulated ${span(now)} of ${span(duration)}`;
    bar.value = now / Math.max(1, duration);
  }
}
