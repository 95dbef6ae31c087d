// The replay in the page of a report.

import { Lesson } from "./lesson";
import { start } from "./replay";

const section = document.getElementById("replay");
const lesson = document.getElementById("lesson");
if (section) {
  (lesson ? new Lesson(lesson).open() : start(section)).catch((error: unknown) => {
    section.dataset["ready"] = "failed";
    const said = document.createElement("p");
    said.className = "note";
    said.textContent = `Cannot load the replay: ${error instanceof Error ? error.message : String(error)}`;
    section.append(said);
  });
}
