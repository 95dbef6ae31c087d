// The stage: a caption, a picture of the system, and the controls that move through a run.

import { sentence, story } from "../story";
import type { Trace } from "../trace";
import { instant, roundStep, shorten } from "../words";
import { Caption } from "./caption";
import { pace } from "./pace";
import { Picture } from "./picture";
import { StagedRun, type Moment } from "./run";
import { momentAt, narratedSteps, samples, type Step } from "./steps";

export interface StageHost {
  moved(moment: Moment): void;
  /** The row of the next or previous step of a node, for a run without narration. */
  neighbour(by: 1 | -1): number;
  /** Whether nodes and messages are buttons. */
  isInteractive: boolean;
  /** Called for Next at the last narrated step, and for Back at the first. */
  leave?: ((by: 1 | -1) => void) | undefined;
}

/** The longest animation of Next, and of one narrated step during playback, in milliseconds. */
const [NEXT_MS, PLAY_MS] = [2800, 9000];
/** The time to read one character of a caption, and to see one step with reduced motion, in milliseconds. */
const [READING_MS, STILL_MS] = [55, 900];
/** Without narration, playback advances by this many median latencies at a time. */
const STRETCH = 40;
const SPEEDS = [0.25, 0.5, 1, 2, 4, 16, 64, 256];

const MARKUP =
  `<div class="caption" aria-live="polite"></div><div class="scene"></div><div class="transport">` +
  `<button type="button" data-act="back" title="Previous step (←)">◀ Back</button>` +
  `<button type="button" data-act="next" title="Next step (→)">Next ▶</button>` +
  `<button type="button" data-act="play" title="Play or pause (Space)">Play</button>` +
  `<select aria-label="Speed" title="Speed (+ and −)">${SPEEDS.map((speed) => `<option value="${speed}"${speed === 1 ? " selected" : ""}>${speed}×</option>`).join("")}</select>` +
  `<input type="range" aria-label="Time" min="0" max="1000" value="0"><span class="position"></span>` +
  `<button type="button" data-does="diagram" title="The sequence diagram and the tools (D)">Diagram</button>` +
  `<button type="button" data-does="window" title="Fill the window, or leave it (P)"><span>Present</span><span>Exit</span></button></div>`;

const prefersStill = (): boolean => matchMedia("(prefers-reduced-motion: reduce)").matches;

export class Stage {
  isPlaying = false;
  private readonly run: StagedRun;
  private readonly steps: Step[];
  private readonly picture: Picture;
  private readonly caption: Caption;
  private moment: Moment;
  private drawn = "";
  /** The narrated step whose caption is shown, or -1. */
  private index = -1;
  /** Whether the caption is the question of the following step. */
  private isAsking = false;
  private choice: string | undefined;
  /** The animation or pause in progress. */
  private pending: { cancel(): void; target?: Moment } | undefined;

  constructor(
    private readonly root: HTMLElement,
    private readonly trace: Trace,
    private readonly host: StageHost,
  ) {
    root.innerHTML = MARKUP;
    this.run = new StagedRun(trace);
    this.steps = narratedSteps(trace);
    this.picture = new Picture(this.run, samples(trace, this.steps));
    this.caption = new Caption(this.part(".caption"));
    this.moment = momentAt(trace, 0);
    root.dataset["views"] = String(this.picture.views.length);
    root.addEventListener("click", ({ target }) => {
      const { act, choice } = (target as Element).closest<HTMLElement>("button")?.dataset ?? {};
      if (act !== undefined) this.act(act);
      if (choice !== undefined) this.answer(Number(choice));
    });
    // A moving picture cannot be clicked.
    this.part(".scene").addEventListener("pointerdown", () => this.stop());
    const slider = this.part<HTMLInputElement>("input");
    slider.addEventListener("input", () => this.seek(momentAt(trace, (trace.end * Number(slider.value)) / 1000)));
  }

  /** Shows a narrated step without animation. A negative index counts from the end. */
  open(index: number): void {
    if (index === 0 && this.asks(0)) return this.ask();
    this.index = index < 0 ? this.steps.length + index : index;
    this.show(this.steps[this.index].moment);
  }

  /** Shows any moment, with the caption of the latest step before it. */
  seek(moment: Moment): void {
    this.pending?.cancel();
    this.pending = undefined;
    [this.isAsking, this.isPlaying, this.choice] = [false, false, undefined];
    const current = this.steps[this.index]?.moment;
    if (current?.now !== moment.now) this.index = this.steps.findLastIndex((step) => step.missing === null && step.moment.now <= moment.now);
    const step = this.steps[this.index]?.moment;
    this.show(step?.now === moment.now ? step : moment);
  }

  stop(): void {
    if (!this.pending) return;
    const { target } = this.pending;
    this.pending.cancel();
    [this.pending, this.isPlaying] = [undefined, false];
    this.show(target ?? this.moment);
  }

  /** Handles a key, and returns whether it has a function. */
  key(key: string): boolean {
    const action = { ArrowRight: "next", PageDown: "next", ArrowLeft: "back", PageUp: "back", " ": "play", "+": "faster", "=": "faster", "-": "slower" }[key];
    if (action) this.act(action);
    else if (this.isAsking && this.steps[this.index + 1].choices[Number(key) - 1] !== undefined) this.answer(Number(key) - 1);
    else return false;
    return true;
  }

  act(action: string): void {
    const [wasPlaying, speed] = [this.isPlaying, this.part<HTMLSelectElement>("select")];
    if (action === "faster" || action === "slower") {
      speed.selectedIndex = Math.max(0, Math.min(SPEEDS.length - 1, speed.selectedIndex + (action === "faster" ? 1 : -1)));
      return;
    }
    this.stop();
    if (action === "next") this.next();
    else if (action === "back") this.back();
    else if (!wasPlaying) {
      if (this.moment.now >= this.trace.end) this.seek(momentAt(this.trace, 0));
      this.isPlaying = true;
      this.advance();
    }
  }

  draw(): void {
    const { trace, steps, index, moment } = this;
    this.fitBelowHeader();
    if (this.isAsking) this.caption.ask(steps[index + 1]);
    else if (index >= 0) this.caption.say(steps[index], this.choice);
    else this.caption.plain(this.commentary());
    const scene = this.part(".scene");
    const drawn = this.picture.draw(moment, Math.max(200, scene.clientWidth), Math.max(160, scene.clientHeight));
    // Replacing the picture would lose the keyboard focus, or a click that has begun.
    if (drawn !== this.drawn) scene.innerHTML = this.drawn = drawn;
    for (const part of this.host.isInteractive ? scene.querySelectorAll(".card, .timeline, .flight[data-message]") : []) {
      part.setAttribute("tabindex", "0");
      part.setAttribute("role", "button");
    }
    const time = instant(moment.now, roundStep(Math.min(this.run.latency, 1e9), 5));
    this.part(".position").textContent = index < 0 ? time : `Step ${index + 1} of ${steps.length} · ${time}`;
    this.part<HTMLInputElement>("input").value = String((1000 * moment.now) / Math.max(1, trace.end));
    const [play, label] = [this.part("[data-act=play]"), this.isPlaying ? "Pause" : "Play"];
    // Replacing a button's text node during a click would cancel the click in some browsers.
    if (play.textContent !== label) play.textContent = label;
    const isLast = steps.length > 0 ? index + 1 === steps.length && !this.host.leave : moment.row >= trace.c.rows - 1;
    this.part("[data-act=next]").setAttribute("aria-disabled", String(isLast));
    Object.assign(this.root.dataset, { step: index + 1, steps: steps.length, state: this.isAsking ? "asking" : this.pending ? "moving" : "still" });
  }

  resize(): void {
    this.caption.fit();
    this.draw();
  }

  /** Lets the style sheet fit the stage into the first screen of a page, if it starts in the upper half. */
  private fitBelowHeader(): void {
    let { top } = this.root.getBoundingClientRect();
    for (let outer = this.root.parentElement; outer; outer = outer.parentElement) top += outer.scrollTop;
    this.root.style.setProperty("--above", `${top < innerHeight / 2 ? Math.round(top) : 24}px`);
  }

  private part<T extends HTMLElement>(selector: string): T {
    return this.root.querySelector<T>(selector)!;
  }

  private show(moment: Moment): void {
    this.moment = moment;
    this.draw();
    this.host.moved(moment);
  }

  /** The caption where no step is narrated: the step at the cursor, or during playback the latest turning point. */
  private commentary(): string {
    const { trace, moment } = this;
    const latest = story(trace, 0, moment.now + 1, Infinity).findLast(({ row }) => row <= moment.row);
    if (latest && (this.isPlaying || latest.time === moment.now)) return shorten(latest.text, 400);
    return this.isPlaying || moment.now === 0 ? trace.facts.title : shorten(sentence(trace, trace.stepOf(moment.row)), 400);
  }

  private asks(index: number): boolean {
    return Boolean(this.steps[index]?.ask) && this.steps[index].missing === null;
  }

  private ask(): void {
    [this.isAsking, this.isPlaying] = [true, false];
    this.show(this.moment);
  }

  private answer(index: number): void {
    this.enter(NEXT_MS, this.steps[this.index + 1].choices[index]);
    this.root.parentElement!.focus({ preventScroll: true });
  }

  private next(): void {
    if (this.steps.length === 0) return this.moveToNeighbour(1);
    if (this.index + 1 === this.steps.length) return this.host.leave?.(1);
    if (this.asks(this.index + 1) && !this.isAsking) this.ask();
    else this.enter(NEXT_MS);
  }

  private back(): void {
    if (this.steps.length === 0) return this.moveToNeighbour(-1);
    const isAtStep = !this.isAsking && this.moment === this.steps[this.index]?.moment;
    const index = isAtStep ? this.index - 1 : this.index;
    if (index < 0) return this.host.leave?.(-1);
    [this.index, this.isAsking, this.choice] = [index, false, undefined];
    this.show(this.steps[index].moment);
  }

  private moveToNeighbour(by: 1 | -1): void {
    const { trace } = this;
    const row = this.host.neighbour(by);
    this.travel({ now: trace.c.time[row], row, highlight: new Set([trace.c.node[trace.stepOf(row)]]) }, NEXT_MS / 2, true);
  }

  /** Animates to the following narrated step. */
  private enter(limit: number, choice?: string): void {
    [this.index, this.isAsking, this.choice] = [this.index + 1, false, choice];
    const { moment, say } = this.steps[this.index];
    this.travel(moment, limit, true, () => this.wait(say.length * READING_MS));
  }

  /** Continues playback with the next narrated step or stretch of time. */
  private advance(): void {
    const { trace, moment } = this;
    if (this.asks(this.index + 1) && !this.isAsking) return this.ask();
    if (this.index + 1 < this.steps.length) return this.enter(PLAY_MS);
    if (moment.now >= trace.end || (this.host.leave && this.steps.length > 0)) {
      this.isPlaying = false;
      return this.show(moment);
    }
    const following = trace.c.time[trace.rowUpTo(moment.now) + 1] ?? trace.end;
    const time = Math.min(trace.end, prefersStill() ? following : Math.max(following, moment.now + this.run.latency * STRETCH));
    this.travel({ ...momentAt(trace, time), now: time }, Infinity, false, () => this.wait(prefersStill() ? STILL_MS : 0));
  }

  private get speed(): number {
    return Number(this.part<HTMLSelectElement>("select").value);
  }

  private wait(ms: number): void {
    if (!this.isPlaying) return;
    const timer = setTimeout(() => {
      this.pending = undefined;
      this.advance();
    }, ms / this.speed);
    this.pending = { cancel: () => clearTimeout(timer) };
  }

  /** Animates to a moment. With `completes`, an interruption jumps there. */
  private travel(target: Moment, limit: number, completes: boolean, done?: () => void): void {
    const { length, at } = pace(this.run, this.moment.now, target.now, limit);
    let [elapsed, last, frame] = [0, performance.now(), 0];
    const step = (time: number): void => {
      elapsed += Math.min(100, Math.max(0, time - last)) * this.speed;
      last = time;
      if (elapsed < length && !prefersStill()) {
        frame = requestAnimationFrame(step);
        return this.show({ ...momentAt(this.trace, at(elapsed)), highlight: target.highlight });
      }
      this.pending = undefined;
      this.show(target);
      done?.();
    };
    this.pending = { cancel: () => cancelAnimationFrame(frame), ...(completes ? { target } : {}) };
    step(last);
  }
}
