// The replay: one state, drawn anew after every change, and the hands that change it.

import { controls, filters } from "./controls";
import { cluster } from "./cluster";
import { happened, state } from "./detail";
import { cone, cursor, diagram } from "./diagram";
import type { Host } from "./host";
import { help, landmarks } from "./landmarks";
import { layOut, pick, SCALES, type Layout, type Scene } from "./layout";
import { address, broken, endOfStep, jump, opening, readAddress, step } from "./moves";
import { brush, overview } from "./overview";
import { position } from "./overlay";
import { edges, ring } from "./shapes";
import { observers } from "./stage/declared";
import { Stage } from "./stage/stage";
import { summary } from "./summary";
import { Trace, type Facts, type Mark } from "./trace";
import { escape, span } from "./words";

/** The least and the most time that a window shows, in nanoseconds. */
const NARROWEST = 2_000;
/** A window plays in this many milliseconds. */
const PLAYS_MS = 14_000;
/** A hosted replay of at most this many messages also shows heartbeats, so that they can be clicked. */
const FEW_MESSAGES = 3_000;

async function inflate(base64: string): Promise<Uint8Array> {
  const packed = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream("deflate-raw"));
  return new Uint8Array(await new Response(stream).arrayBuffer());
}

/** Decodes the run that an element contains. */
export async function readTrace(run: ParentNode): Promise<Trace> {
  const text = (name: string) => run.querySelector(`.${name}`)?.textContent ?? "";
  return new Trace(JSON.parse(text("run-facts")) as Facts, await inflate(text("run-trace")));
}

/** Makes every run of the section move: one, or two that are compared. */
export async function start(section: HTMLElement, host?: Host): Promise<void> {
  const replays: Replay[] = [];
  for (const run of section.querySelectorAll<HTMLElement>(".run")) {
    const trace = await readTrace(run);
    replays.push(new Replay(section, run, trace, replays.length === 0, host));
  }
  const [first, second] = replays;
  if (!first || host?.signal.aborted) return;
  if (second) [first.beside, second.beside] = [second, first];
  for (const replay of replays.reverse()) replay.open();
  section.dataset["ready"] = "yes";
}

class Replay {
  private readonly scene: Scene;
  private layout!: Layout;
  private selected = -1;
  /** The row whose causes and effects are marked. */
  private focus = -1;
  private hovered = -1;
  private playing = 0;
  private readonly hiddenKinds = new Set<number>();
  private readonly hiddenNodes = new Set<number>();
  private readonly part: (name: string) => HTMLElement;
  private strip = "";
  private told = "";
  /** Created when it is first shown. */
  private stage: Stage | undefined;
  /** Whether the presentation began in the diagram, to which Exit then returns. */
  private presentsDiagram = false;
  /** The run that this one is compared with; it follows. */
  beside: Replay | undefined;

  constructor(
    private readonly section: HTMLElement,
    run: HTMLElement,
    private readonly trace: Trace,
    /** The second of two runs has no buttons of its own. */
    private readonly isFirst: boolean,
    private readonly host: Host | undefined,
  ) {
    const { from, to, row } = opening(trace);
    const { hiddenKinds, hiddenNodes } = this;
    for (const node of observers(trace)) hiddenNodes.add(node);
    const now = trace.c.time[row] ?? 0;
    this.scene = { width: 900, height: 640, font: 13, from, to, row, now, veiled: false, scale: "stretched", idle: false, hiddenKinds, hiddenNodes };
    run.querySelector(".nothing")?.remove();
    const body = document.createElement("div");
    body.className = "replay";
    body.tabIndex = -1;
    body.dataset["copies"] = String(trace.c.copies);
    const kept = trace.facts.window.trim().replace(/\.$/, "");
    body.innerHTML =
      (kept ? `<p class="note part">The trace was truncated. It contains ${escape(kept)}.</p>` : "") +
      `<p class="note other" hidden></p><p class="title">${escape(trace.facts.title)}</p><div class="controls">${controls(trace)}</div>` +
      `<div class="theatre"></div><div class="filters" hidden></div><svg class="overview"></svg>` +
      `<div class="stage"><div class="diagram"></div><aside><div class="summary"></div><div class="picture"></div><div class="told" aria-live="polite"></div><div class="state"></div></aside></div>` +
      (isFirst ? `<p class="help">${escape(help(trace))}</p>` : "");
    // Some shapes need room.
    body.classList.toggle("broad", trace.has(edges) || trace.has(ring) || trace.has(position));
    body.classList.toggle("steady", !trace.hasEpochs && trace.standings.every((all) => all.length < 2));
    run.append(body);
    this.part = (name) => body.querySelector<HTMLElement>(`.${name}`)!;
  }

  /** Draws for the first time, where the address says. */
  open(): void {
    const isNarrated = !this.beside && (this.trace.facts.steps?.length ?? 0) > 0;
    if (this.host) this.attach(this.host);
    else if (this.isFirst) this.read();
    // A veiled scene has a position from the URL or the host.
    if (isNarrated && !this.scene.veiled) this.showStage(this.host?.lesson?.step ?? 0);
    else if (this.host?.isEditable && !this.scene.veiled) this.showStage();
    this.listen();
    this.showPressed();
    this.draw();
  }

  private attach(host: Host): void {
    const { scene, trace } = this;
    host.signal.addEventListener("abort", () => this.stop());
    host.opened?.(trace, (node) => {
      this.selected = node;
      this.drawSide();
    });
    const { view } = host;
    scene.idle = trace.c.copies <= FEW_MESSAGES;
    this.present(view?.full ?? false);
    if (!view || view.now > trace.end) return;
    const { from, to, now, scale, idle } = view;
    Object.assign(scene, { from, to, now, scale, idle, veiled: true, row: trace.rowUpTo(now) });
    this.selected = view.selected < trace.facts.nodes.length ? view.selected : -1;
    this.keepInside();
    if (view.staged) this.showStage();
    if (view.playing) this.play();
  }

  private get isStaged(): boolean {
    return this.section.classList.contains("staged") && this.stage !== undefined;
  }

  /** Replaces the diagram with the stage, at a narrated step or else at the cursor. */
  private showStage(narrated?: number): void {
    const { scene, trace } = this;
    const { now, row } = scene;
    this.stop();
    this.section.classList.add("staged");
    this.stage ??= new Stage(this.part("theatre"), trace, {
      moved: (moment) => {
        Object.assign(scene, { now: moment.now, row: moment.row, veiled: true });
        this.keepInside();
        this.notify();
      },
      neighbour: (by) => step(trace, scene, by),
      isInteractive: this.host?.isEditable ?? false,
      leave: this.host?.lesson?.leave,
    });
    if (narrated === undefined) this.stage.seek({ now, row, highlight: new Set() });
    else this.stage.open(narrated);
  }

  /** Switches between the stage and the diagram, and keeps the keyboard focus in the replay. */
  private switchTo(isStage: boolean): void {
    this.stop();
    if (isStage) this.showStage();
    else this.section.classList.remove("staged");
    this.part("theatre").parentElement!.focus({ preventScroll: true });
  }

  private notify(): void {
    const { from, to, now, scale, idle, row } = this.scene;
    const view = { from, to, now, scale, idle, selected: this.selected, playing: this.playing !== 0 || (this.stage?.isPlaying ?? false), full: this.section.classList.contains("full"), staged: this.isStaged };
    this.host?.moved?.({ view, row, node: this.shownNode(), focus: this.focus });
  }

  /** The selected node, or else the one that took the step at the cursor. */
  private shownNode(): number {
    return this.selected >= 0 ? this.selected : Math.max(0, this.trace.c.node[this.trace.stepOf(this.scene.row)] ?? 0);
  }

  /** Shows the same time as the run beside it. */
  private follow({ from, to, now, veiled, scale, idle }: Scene): void {
    const { scene, trace } = this;
    Object.assign(scene, { from, to, now, veiled, scale, idle, row: trace.rowUpTo(now) });
    this.focus = -1;
    this.paint();
  }

  private read(): void {
    const said = readAddress(location.hash);
    const { scene, trace } = this;
    const other = this.part("other");
    const run = trace.facts.digest;
    other.hidden = !said.run || said.run === run;
    if (!other.hidden) {
      other.textContent = `This link refers to another run (digest ${said.run}). Showing run ${run} at its default position.`;
      return;
    }
    if (said.from !== undefined && said.to !== undefined) [scene.from, scene.to] = [said.from, said.to];
    if (said.scale) scene.scale = said.scale;
    if (said.full) this.present(true);
    if (said.row !== undefined) this.goTo(Math.min(said.row, trace.c.rows - 1));
    else if (said.time !== undefined) this.goTo(trace.rowUpTo(said.time));
    if (said.staged && !this.section.classList.contains("two")) this.showStage();
    else this.section.classList.remove("staged");
    if (said.row !== undefined || said.time !== undefined || said.full) this.section.scrollIntoView();
  }

  /** Puts the cursor on a row, and the window around it where it left the window. */
  private goTo(row: number): void {
    const { scene, trace } = this;
    scene.veiled = true;
    scene.row = row;
    scene.now = trace.c.time[row] ?? 0;
    this.keepInside();
  }

  private keepInside(): void {
    const { scene } = this;
    const long = scene.to - scene.from;
    if (scene.now >= scene.from && scene.now < scene.to - long * 0.02) return;
    scene.from = Math.max(0, scene.now - long * 0.35);
    scene.to = scene.from + long;
  }

  private draw(): void {
    this.paint();
    this.beside?.follow(this.scene);
  }

  private paint(): void {
    if (this.isStaged) return this.stage!.resize();
    const { scene, trace } = this;
    const full = this.section.classList.contains("full");
    const stage = this.part("diagram");
    scene.width = Math.max(320, stage.clientWidth);
    scene.font = full ? Math.max(14, Math.min(22, window.innerWidth / 105)) : 13.5;
    scene.height = full ? Math.max(360, stage.clientHeight) : Math.max(480, Math.min(760, window.innerHeight * (this.host ? 0.56 : 0.78)));
    this.layout = layOut(trace, scene);
    const drawn = diagram(trace, this.layout);
    const marked = this.marked();
    stage.innerHTML = drawn.replace(/<\/svg>$/, `<g class="now">${cursor(trace, this.layout)}</g><g class="marked">${marked}</g></svg>`);
    this.drawSide();
    this.drawStrip();
  }

  private marked(): string {
    const row = this.hovered >= 0 ? this.hovered : this.focus;
    const shown = row >= 0 ? cone(this.trace, this.layout, row) : "";
    this.part("diagram").classList.toggle("has-marked", shown !== "");
    return shown;
  }

  private drawSide(): void {
    if (this.isStaged) return this.notify();
    const { scene, trace } = this;
    const picture = this.part("picture");
    const node = this.shownNode();
    this.notify();
    picture.innerHTML = cluster(trace, scene, Math.max(260, picture.clientWidth), node);
    this.part("summary").innerHTML = summary(trace, scene);
    const key = `${scene.row} ${node} ${this.selected}`;
    if (key === this.told) return;
    this.told = key;
    this.part("told").innerHTML = happened(trace, scene.row);
    this.part("state").innerHTML = state(trace, node, scene.row, scene.now);
    this.part("state").hidden = this.selected < 0 && !this.part("state").querySelector("table");
  }

  private drawStrip(): void {
    const { scene, trace } = this;
    const svg = this.part("overview");
    const [wide, high] = [svg.clientWidth || 900, svg.clientHeight || 84];
    const size = `${wide} ${high} ${scene.font}`;
    if (size !== this.strip) {
      this.strip = size;
      svg.setAttribute("viewBox", `0 0 ${wide} ${high}`);
      svg.setAttribute("font-size", String(scene.font * 0.9));
      svg.innerHTML = `${overview(trace, wide, high, scene.font * 0.9)}<g></g>`;
    }
    svg.lastElementChild!.innerHTML = brush(trace, scene.from, scene.to, scene.now, wide, high);
    // Until the reader moves the cursor, a line in the plots would look like an event of the run.
    if (!scene.veiled) return;
    for (const plot of document.querySelectorAll<SVGElement>(".chart [data-from-zero]")) this.drawCursorIn(plot);
  }

  /** The same cursor in the plots over time. */
  private drawCursorIn(plot: SVGElement): void {
    const chart = plot.ownerSVGElement!;
    let line = chart.querySelector(".shared-cursor");
    if (!line) {
      chart.insertAdjacentHTML("beforeend", `<line class="shared-cursor" y1="0" y2="${chart.viewBox.baseVal.height - 20}"/>`);
      line = chart.lastElementChild!;
    }
    const [left, right] = plot.dataset["fromZero"]!.split(" ").map(Number) as [number, number];
    const x = String(left + (right - left) * Math.min(1, this.scene.now / Math.max(1, this.trace.end)));
    line.setAttribute("x1", x);
    line.setAttribute("x2", x);
    if (!chart.querySelector(".cursor-label")) line.insertAdjacentHTML("afterend", `<text class="cursor-label" dy="12">replay position</text>`);
    const isLate = this.scene.now * 2 > this.trace.end;
    const place = { x, y: line.getAttribute("y1")!, dx: isLate ? "-5" : "5", "text-anchor": isLate ? "end" : "start" };
    for (const [name, value] of Object.entries(place)) line.nextElementSibling!.setAttribute(name, value);
  }

  private remember(): void {
    if (!this.isFirst || this.host) return;
    const { scene, trace } = this;
    const { row, from, to, scale } = scene;
    const full = this.section.classList.contains("full");
    try {
      history.replaceState(null, "", address({ run: trace.facts.digest, row, from, to, scale, full, staged: this.isStaged }));
    } catch {
      // Some browsers count how often it changes; the next time it is written again.
    }
  }

  private listen(): void {
    const body = this.part("stage").parentElement!;
    const options = this.host ? { signal: this.host.signal } : {};
    body.addEventListener("click", (event) => this.click(event));
    body.addEventListener("change", (event) => this.filter(event.target as HTMLInputElement));
    if (this.isFirst) document.addEventListener("keydown", (event) => this.key(event), options);
    // Playback replaces the picture between the press and the release, which would swallow the click.
    this.part("picture").addEventListener("pointerdown", () => this.stop());
    const diagram = this.part("diagram");
    diagram.addEventListener("pointerdown", (event) => this.drag(event));
    diagram.addEventListener("pointermove", (event) => this.hover(event));
    diagram.addEventListener("pointerleave", () => this.mark(-1));
    diagram.addEventListener("wheel", (event) => this.wheel(event), { passive: false });
    this.part("overview").addEventListener("pointerdown", (event) => this.scrub(event));
    window.addEventListener("resize", () => this.paint(), options);
    if (this.isFirst && !this.host) window.addEventListener("hashchange", () => {
      this.read();
      this.draw();
    });
  }

  private click(event: Event): void {
    const target = event.target as Element;
    const of = (name: string) => target.closest<HTMLElement>(`[data-${name}]`)?.dataset[name];
    const [does, row, node, message] = [of("does"), of("row"), of("node"), of("message")];
    if (does) this.does(does, (event as MouseEvent).shiftKey ? -1 : 1);
    else if (row) this.moveTo(endOfStep(this.trace, Number(row)), Number(row));
    else if (message) {
      this.focus = Number(message);
      this.notify();
      this.draw();
    } else if (node && !(target instanceof HTMLInputElement) && !target.closest("label")) {
      this.selected = this.selected === Number(node) && !this.host ? -1 : Number(node);
      this.drawSide();
    }
  }

  private moveTo(row: number, focus = -1): void {
    this.stop();
    this.focus = focus;
    this.goTo(row);
    this.draw();
    this.remember();
  }

  /** Does what a button says. */
  does(what: string, by: 1 | -1): void {
    const { trace, scene } = this;
    const to = (marks: readonly Mark[]) => {
      const mark = jump(marks, scene.now, by > 0 ? scene.row : trace.stepOf(scene.row), by);
      if (mark) this.moveTo(endOfStep(trace, mark.row), mark.row);
    };
    const landmark = landmarks(trace).find(({ action }) => action === what);
    if (landmark) return to(landmark.marks);
    switch (what) {
      case "back":
        return this.moveTo(step(trace, scene, -1));
      case "step":
        return this.moveTo(step(trace, scene, 1));
      case "play":
        return this.playing ? this.stop() : this.play();
      case "violation":
        return this.firstViolation();
      case "in":
        return this.zoom(0.5);
      case "out":
        return this.zoom(2);
      case "scale":
        scene.scale = SCALES[(SCALES.indexOf(scene.scale) + SCALES.length + by) % SCALES.length]!;
        break;
      case "stretched":
      case "true":
      case "order":
        scene.scale = what;
        break;
      case "filters":
        this.part("filters").hidden = !this.part("filters").hidden;
        break;
      case "full":
        // A lesson fills the window already, and the stage cannot show two runs.
        this.presentsDiagram ||= !this.section.classList.contains("full");
        if (!this.host?.lesson) this.present(!this.beside || !this.section.classList.contains("full"));
        if (!this.beside) this.switchTo(true);
        break;
      case "window":
        if (this.host?.lesson) break;
        this.present(!this.section.classList.contains("full"));
        this.switchTo(this.isStaged && !this.presentsDiagram);
        this.presentsDiagram = false;
        break;
      case "diagram":
        this.switchTo(false);
        break;
    }
    this.showPressed();
    this.draw();
    this.remember();
  }

  /** Jumps to what was broken first, with the window that explains it. */
  private firstViolation(): void {
    const { trace, scene } = this;
    const first = trace.violations.length > 1 ? jump(trace.violations, scene.now, scene.row, 1) : trace.violations[0];
    const told = trace.facts.violations.find((of) => of.in_a_step);
    if (first) {
      const { from, to, row } = broken(trace, first);
      [scene.from, scene.to] = [from, to];
      this.moveTo(endOfStep(trace, row), row);
    } else if (told) this.moveTo(trace.rowUpTo(told.at));
  }

  private showPressed(): void {
    const pressed: Record<string, boolean> = {
      ...Object.fromEntries(SCALES.map((scale) => [scale, scale === this.scene.scale])),
      filters: !this.part("filters").hidden,
      play: this.playing !== 0,
    };
    const [play, label] = [this.part("controls").querySelector("[data-does=play]")!, this.playing ? "❚❚ Pause" : "▶ Play"];
    if (play.textContent !== label) play.textContent = label;
    for (const [does, on] of Object.entries(pressed)) {
      this.section.querySelector(`[data-does=${does}]`)?.setAttribute("aria-pressed", String(on));
    }
    const { hiddenKinds, hiddenNodes, scene } = this;
    const box = this.part("filters");
    if (!box.hidden && !box.innerHTML) box.innerHTML = filters(this.trace, scene.idle, hiddenKinds, hiddenNodes);
  }

  private present(on: boolean): void {
    this.section.classList.toggle("full", on);
    document.documentElement.classList.toggle("presenting", on);
  }

  private filter(input: HTMLInputElement): void {
    const { idle, kind, node } = input.dataset;
    const set = (all: Set<number>, of: string) => (input.checked ? all.delete(Number(of)) : all.add(Number(of)));
    if (idle !== undefined) this.scene.idle = input.checked;
    else if (kind !== undefined) set(this.hiddenKinds, kind);
    else if (node !== undefined) set(this.hiddenNodes, node);
    this.draw();
  }

  private zoom(by: number, around = this.scene.now): void {
    const { scene, trace } = this;
    const long = Math.max(NARROWEST, Math.min(trace.end * 1.02, (scene.to - scene.from) * by));
    const share = Math.max(0, Math.min(1, (around - scene.from) / (scene.to - scene.from)));
    scene.from = Math.max(0, Math.min(trace.end * 1.01 - long, around - long * share));
    scene.to = scene.from + long;
    this.draw();
    this.remember();
  }

  private stop(): void {
    this.stage?.stop();
    if (this.playing) cancelAnimationFrame(this.playing);
    if (this.playing) clearTimeout(this.playing);
    this.playing = 0;
    this.showPressed();
    this.notify();
  }

  private play(): void {
    if (this.isStaged) return this.stage!.act("play");
    const { scene, trace } = this;
    const still = matchMedia("(prefers-reduced-motion: reduce)").matches;
    if (scene.row >= trace.c.rows - 1) this.goTo(0);
    if (still) {
      // Step by step, with time to look.
      const next = () => {
        const row = step(trace, scene, 1);
        if (row === scene.row) return this.stop();
        this.goTo(row);
        this.draw();
        this.playing = window.setTimeout(next, 900);
      };
      this.playing = window.setTimeout(next, 1);
      return this.showPressed();
    }
    let last = performance.now();
    const frame = (at: number) => {
      scene.now += ((scene.to - scene.from) * Math.min(100, Math.max(0, at - last))) / PLAYS_MS;
      last = at;
      scene.row = trace.rowUpTo(scene.now);
      this.keepInside();
      this.draw();
      if (scene.now >= trace.end) return this.stop();
      this.playing = requestAnimationFrame(frame);
    };
    this.playing = requestAnimationFrame(frame);
    this.showPressed();
  }

  private point(event: PointerEvent | WheelEvent): [number, number] {
    const box = this.part("diagram").getBoundingClientRect();
    return [event.clientX - box.left, event.clientY - box.top];
  }

  /** Marks what led to a row and what followed; -1 for none. */
  private mark(row: number): void {
    if (row === this.hovered) return;
    this.hovered = row;
    const group = this.part("diagram").querySelector(".marked");
    if (group) group.innerHTML = this.marked();
  }

  private hover(event: PointerEvent): void {
    if (event.buttons) return;
    const [x, y] = this.point(event);
    const copy = pick(this.layout, x, y);
    const { left, ended } = this.trace.c;
    this.mark(copy < 0 ? -1 : ended[copy]! >= 0 ? ended[copy]! : left[copy]!);
    const tip = copy < 0 ? "" : this.tip(copy);
    if (this.part("diagram").title !== tip) this.part("diagram").title = tip;
  }

  private tip(copy: number): string {
    const { left, ended, time } = this.trace.c;
    const [from, to] = [left[copy]!, ended[copy]!];
    const took = from >= 0 && to >= 0 ? `\n${span(time[to]! - time[from]!)} in flight` : "";
    return `${this.trace.address(copy)}\n${this.trace.text(from >= 0 ? from : to)}${took}`;
  }

  /** Dragging moves the window; a click puts the cursor there, or on the message under it. */
  private drag(event: PointerEvent): void {
    if (event.button !== 0 || (event.target as Element).closest(".event")) return;
    const { scene, trace } = this;
    const [x, y] = this.point(event);
    const [from, to] = [scene.from, scene.to];
    const scale = (to - from) / (this.layout.bottom - this.layout.top);
    let moved = false;
    const move = (next: PointerEvent) => {
      const by = this.point(next)[1] - y;
      if (!moved && Math.abs(by) < 5) return;
      moved = true;
      scene.from = Math.max(0, Math.min(trace.end, from - by * scale));
      scene.to = scene.from + to - from;
      this.draw();
    };
    const end = () => {
      window.removeEventListener("pointermove", move);
      if (moved) return this.remember();
      const copy = pick(this.layout, x, y);
      const ended = copy < 0 ? -1 : trace.c.ended[copy]!;
      const row = copy < 0 ? trace.rowUpTo(this.layout.timeAt(y)) : ended >= 0 ? ended : trace.c.left[copy]!;
      this.moveTo(endOfStep(trace, row), copy < 0 ? -1 : row);
    };
    window.addEventListener("pointermove", move);
    window.addEventListener("pointerup", end, { once: true });
  }

  private wheel(event: WheelEvent): void {
    const { scene } = this;
    const full = this.section.classList.contains("full");
    if (!event.ctrlKey && !event.metaKey && !full) return;
    event.preventDefault();
    if (event.ctrlKey || event.metaKey) return this.zoom(1.2 ** Math.sign(event.deltaY), this.layout.timeAt(this.point(event)[1]));
    const by = ((scene.to - scene.from) * event.deltaY) / (this.layout.bottom - this.layout.top);
    const long = scene.to - scene.from;
    scene.from = Math.max(0, Math.min(this.trace.end, scene.from + by));
    scene.to = scene.from + long;
    this.draw();
  }

  /** The strip of the whole run moves window and cursor. */
  private scrub(event: PointerEvent): void {
    const box = this.part("overview").getBoundingClientRect();
    const go = (at: PointerEvent) => {
      const share = Math.max(0, Math.min(1, (at.clientX - box.left) / box.width));
      this.moveTo(this.trace.rowUpTo(share * this.trace.end));
    };
    go(event);
    window.addEventListener("pointermove", go);
    window.addEventListener("pointerup", () => window.removeEventListener("pointermove", go), { once: true });
  }

  private key(event: KeyboardEvent): void {
    const target = event.target as HTMLElement;
    const full = this.section.classList.contains("full");
    // A presentation remote must keep working after a menu has been used.
    const isRemote = this.isStaged && target.matches("select") && /^(Page(Up|Down)|Arrow(Left|Right))$/.test(event.key);
    if (event.ctrlKey || event.metaKey || event.altKey || (target.matches("input, textarea, select") && !isRemote)) return;
    // Outside of the replay, the other keys scroll the page.
    const isStep = this.isStaged && target === document.body && /^Arrow(Left|Right)$/.test(event.key);
    if (!full && !isStep && !this.host?.lesson && !this.section.contains(target)) return;
    if (event.key === " " && target.matches("button, [role=button]")) return;
    if (this.isStaged) {
      const action = { d: "diagram", p: "window", escape: full ? "window" : "" }[event.key.toLowerCase()];
      if (action) this.does(action, 1);
      if (action || this.stage!.key(event.key)) event.preventDefault();
      return;
    }
    const keys: Record<string, string> = {
      ArrowRight: "step", ArrowLeft: "back", ArrowDown: "step", ArrowUp: "back", " ": "play",
      ...Object.fromEntries(landmarks(this.trace).map(({ key, action }) => [key.toLowerCase(), action])), v: "violation",
      "+": "in", "=": "in", "-": "out", t: "scale", m: "filters", p: "full",
    };
    const does = full && event.key === "Escape" ? "window" : keys[event.key] ?? keys[event.key.toLowerCase()];
    if (!does) return;
    event.preventDefault();
    this.does(does, event.shiftKey ? -1 : 1);
  }
}
