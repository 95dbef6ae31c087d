// The list of a lab's tasks, with their grades.

import { byId } from "../dom";
import type { Grade, Lab, Task } from "./messages";

const VERDICTS = { pass: "Pass", fail: "Fail", inconclusive: "Inconclusive" };
const sum = (tasks: Task[]): number => tasks.reduce((total, task) => total + task.points, 0);

export class Tasks {
  private lab: Lab | undefined;
  private readonly grades = new Map<string, Grade>();

  constructor(private readonly onAction: (action: "run" | "shrink", task: string, seed: string) => void) {}

  /** The score so far, as `rehearsal grade` prints it. */
  get score(): string {
    const tasks = this.lab?.tasks ?? [];
    return `${sum(tasks.filter(({ id }) => this.grades.get(id)?.verdict === "pass"))}/${sum(tasks)} points`;
  }

  show(lab: Lab): void {
    this.lab = lab;
    byId("title").textContent = document.title = lab.title;
    byId("tasks").replaceChildren(...lab.tasks.map((task) => this.card(task)));
    this.clear();
  }

  clear(): void {
    this.grades.clear();
    byId("stale").hidden = true;
    for (const { id, points } of this.lab?.tasks ?? []) this.fill(id, "", points === 1 ? "1 point" : `${points} points`, "");
  }

  markStale(): void {
    byId("stale").hidden = this.grades.size === 0;
  }

  /** Also selects the seed that failed, so that Run and Shrink repeat that run. */
  grade(grade: Grade): void {
    this.grades.set(grade.task, grade);
    const { points } = this.lab!.tasks.find(({ id }) => id === grade.task)!;
    this.fill(grade.task, grade.verdict, `${VERDICTS[grade.verdict]} ${grade.verdict === "pass" ? points : 0}/${points}`, grade.feedback);
    const seed = /^# The graded run, with seed (\d+)/.exec(grade.counterexample ?? "")?.[1];
    if (seed) byId(`task-${grade.task}`).querySelector("input")!.value = seed;
  }

  private fill(task: string, verdict: string, label: string, feedback: string): void {
    const card = byId(`task-${task}`);
    card.dataset["verdict"] = verdict;
    card.querySelector(".verdict")!.textContent = label;
    Object.assign(card.querySelector("pre")!, { textContent: feedback, hidden: feedback === "" });
  }

  private card({ id, question, seeds }: Task): HTMLElement {
    const card = byId<HTMLTemplateElement>("task").content.querySelector("form")!.cloneNode(true) as HTMLFormElement;
    Object.assign(card, { id: `task-${id}`, ariaLabel: `Task ${id}` });
    card.querySelector("h2")!.textContent = id;
    card.querySelector("p")!.textContent = question;
    card.querySelector("small")!.textContent = `Graded on seeds ${seeds[0]} to ${seeds.at(-1)}`;
    const seed = Object.assign(card.querySelector("input")!, { value: seeds[0] });
    card.addEventListener("submit", (event) => {
      event.preventDefault();
      this.onAction(event.submitter?.className === "shrink" ? "shrink" : "run", id, seed.value);
    });
    return card;
  }
}
