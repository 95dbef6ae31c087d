// Clocks that are wrong, as the trace tells of them: when nodes boot, and when faults begin and end.

import type { Trace } from "./trace";

/** From when on a clock is wrong, and how: `−80 ms`; nothing where it is right again. */
export interface Wrong {
  from: number;
  how: string;
}

const known = new WeakMap<Trace, Wrong[][]>();

/** For each node how its clock is wrong, in order. */
export function wrongClocks(trace: Trace): Wrong[][] {
  const before = known.get(trace);
  if (before) return before;
  const { clocks, time, node } = trace.c;
  const names = trace.facts.nodes.map((of) => of.name);
  const found: Wrong[][] = names.map(() => []);
  /** What is wrong with each now, with the kind of fault where one did it. */
  const wrong: { fault: string | null; how: string }[][] = names.map(() => []);
  const tell = (of: number, from: number) => found[of]?.push({ from, how: wrong[of]!.map(({ how }) => how).join(", ") });
  for (const { row, nodes, fault, error } of clocks) {
    const hit = nodes.length === 0 ? [node[row]!] : nodes.map((name) => names.indexOf(name));
    for (const of of hit.filter((index) => wrong[index])) {
      const errors = wrong[of]!;
      const over = errors.findIndex((one) => one.fault === fault);
      if (error !== null) errors.push(...error.split(", ").map((how) => ({ fault, how: signed(how) })));
      else if (over >= 0) errors.splice(over, 1);
      tell(of, fault === null ? 0 : time[row]!);
    }
  }
  known.set(trace, found);
  return found;
}

/** `-80ms` as `−80 ms`, `200ppm` as `+200 ppm`, and from a hundredth on as `+1 %`. */
function signed(how: string): string {
  if (!/^-?\d/.test(how)) return how;
  const percent = how.replace(/^(-?\d+)0000ppm$/, "$1 %");
  return percent.replace(/^-/, "−").replace(/^(?=\d)/, "+").replace(/(\d)(?=[a-zµ])/g, "$1 ");
}
