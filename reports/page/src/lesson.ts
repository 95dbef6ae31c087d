// Plays the parts of a lesson in order, and then its summary. `reports/src/course.rs` writes the page.

import { readTrace, start } from "./replay";
import { Picture } from "./stage/picture";
import { StagedRun } from "./stage/run";
import { narratedSteps } from "./stage/steps";

export class Lesson {
  private readonly menu: HTMLSelectElement;
  private readonly parts: HTMLTemplateElement[];
  private readonly section = document.getElementById("replay")!;
  private readonly summary = document.getElementById("summary")!;
  private current = new AbortController();

  constructor(page: HTMLElement) {
    this.menu = page.querySelector("select")!;
    this.parts = [...page.querySelectorAll("template")];
    this.menu.addEventListener("change", () => void this.show(this.menu.selectedIndex, 0));
    addEventListener("hashchange", () => void this.open());
  }

  /** Shows the part that the URL names, as in `#2`. */
  open(): Promise<void> {
    const part = Number(location.hash.slice(1)) - 1;
    return this.show(part in this.menu.options ? part : 0, 0);
  }

  /** `step` is 0 for the part's first step, and -1 for its last. */
  private async show(part: number, step: number): Promise<void> {
    this.current.abort();
    const { signal } = (this.current = new AbortController());
    const { section, summary } = this;
    const hadFocus = document.activeElement !== this.menu && document.activeElement !== document.body;
    this.menu.selectedIndex = part;
    history.replaceState(null, "", `#${part + 1}`);
    delete section.dataset["ready"];
    [section.hidden, summary.hidden] = [part === this.parts.length, part < this.parts.length];
    if (section.hidden) {
      section.replaceChildren();
      if (hadFocus) summary.focus({ preventScroll: true });
      return this.showSummary(signal);
    }
    section.replaceChildren(this.parts[part].content.cloneNode(true));
    const leave = (by: 1 | -1): void => void (part + by >= 0 && this.show(part + by, by > 0 ? 0 : -1));
    await start(section, { signal, view: undefined, lesson: { step, leave } });
    if (hadFocus) section.querySelector<HTMLElement>(`[data-act=${step < 0 ? "back" : "next"}]`)?.focus({ preventScroll: true });
  }

  private async showSummary(signal: AbortSignal): Promise<void> {
    addEventListener("keydown", ({ key, target }) => {
      if ((key === "ArrowLeft" || key === "PageUp") && target !== this.menu) void this.show(this.parts.length - 1, -1);
    }, { signal });
    const shown = await Promise.all([...this.summary.querySelectorAll<HTMLElement>("figure")].map(async (figure) => {
      const trace = await readTrace(this.parts[Number(figure.dataset["part"])].content);
      const { moment } = narratedSteps(trace)[Number(figure.dataset["step"])];
      return { figure, moment, now: moment.now, run: new StagedRun(trace) };
    }));
    for (const { figure, moment, run } of shown) {
      run.beside = shown;
      const [picture, scene] = [new Picture(run, [moment]), figure.querySelector<HTMLElement>(".scene")!];
      scene.dataset["views"] = String(picture.views.length);
      const draw = (): void => void (scene.innerHTML = picture.draw(moment, scene.clientWidth, scene.clientHeight));
      addEventListener("resize", draw, { signal });
      draw();
    }
    this.section.dataset["ready"] = "yes";
  }
}
