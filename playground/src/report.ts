// Shows a run's report, with the replay moved to the top.

import type { Host } from "../../reports/page/src/host";
import { start } from "../../reports/page/src/replay";
import { byId } from "./dom";

/** `html` comes from the report generator, which escapes scenario text. Its scripts do not run. */
export async function showReport(html: string, host: Host): Promise<void> {
  const page = new DOMParser().parseFromString(html, "text/html");
  const [main, replay] = [page.querySelector("main")!, page.getElementById("replay")];
  if (replay) main.querySelector("header")!.after(replay);
  const violation = main.querySelector(".violation .message");
  if (replay && violation) {
    const link = Object.assign(document.createElement("button"), { className: "note first-violation", textContent: violation.textContent, title: "Show the explanation" });
    link.addEventListener("click", () => violation.parentElement!.scrollIntoView());
    replay.before(link);
  }
  const pane = byId<HTMLElement>("report");
  const { scrollTop } = pane;
  byId("report-style").textContent = page.querySelector("style")!.textContent;
  pane.replaceChildren(main);
  if (replay) await start(replay, host);
  pane.scrollTop = host.view ? scrollTop : 0;
}
