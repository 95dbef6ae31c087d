// Texts: markup that is safe, and times that people can read.

const ENTITIES: Record<string, string> = { "&": "&amp;", "<": "&lt;", ">": "&gt;", '"': "&quot;", "'": "&#39;" };

/** A text that no browser takes for markup, as content or as an attribute. */
export function escape(text: string): string {
  return text.replace(/[&<>"']/g, (letter) => ENTITIES[letter]!);
}

/** A text without its end, where it is too long. */
export function shorten(text: string, most: number): string {
  const letters = [...text];
  return letters.length <= most ? text : letters.slice(0, Math.max(0, most - 1)).join("") + "…";
}

/**
 * A node's name, abbreviated if it exceeds `most` letters: `c12`. The abbreviation is the shortest prefix
 * that distinguishes its role from the other `prefixes`, even if that is longer than `most`.
 */
export function shortName(name: string, most: number, prefixes: readonly string[] = []): string {
  if ([...name].length <= most) return name;
  const own = namePrefix(name);
  let short = "";
  for (const letter of own) {
    short += letter;
    if (!prefixes.some((other) => other !== own && other.startsWith(short))) break;
  }
  return own === name ? shorten(name, Math.max(most, [...short].length + 1)) : short + name.slice(own.length);
}

/** A node's name without its number. */
export function namePrefix(name: string): string {
  return name.replace(/\d+$/, "");
}

/** About how wide a text is, in the size of its letters. */
export function width(text: string, size: number): number {
  return text.length * size * 0.55;
}

/** A coordinate. */
export function px(number: number): string {
  return String(Math.round(number * 10) / 10);
}

const UNITS: [string, number][] = [
  ["s", 1e9],
  ["ms", 1e6],
  ["µs", 1e3],
  ["ns", 1],
];

/** How long something took: `12.4 ms`. */
export function span(ns: number): string {
  if (ns === 0) return "0 s";
  const [unit, size] = UNITS.find(([, size]) => Math.abs(ns) >= size) ?? UNITS[3]!;
  const value = ns / size;
  const digits = Math.abs(value) >= 100 ? 0 : Math.abs(value) >= 10 ? 1 : 2;
  return `${Number(value.toFixed(digits))} ${unit}`;
}

/** An instant of a run, as exact as a step of that size needs: `5.0321 s`. */
export function instant(ns: number, step = 1e3): string {
  const digits = Math.min(9, Math.max(0, 9 - Math.floor(Math.log10(Math.max(1, step)) + 1e-9)));
  return `${(ns / 1e9).toFixed(digits)} s`;
}

/** A round step that divides a stretch into at most so many parts. */
export function roundStep(stretch: number, parts: number): number {
  const least = Math.max(1, stretch / Math.max(1, parts));
  const power = 10 ** Math.floor(Math.log10(least));
  return power * ([1, 2, 5, 10].find((times) => power * times >= least * 0.999999) ?? 10);
}

/** `12 345`. */
export function grouped(count: number): string {
  return count.toLocaleString("en-US").replace(/,/g, " ");
}

/** The colour of an epoch, as all pictures of the page have it. */
export function epochClass(epoch: number): string {
  return epoch > 0 ? `epoch-${((epoch - 1) % 6) + 1}` : "epoch-none";
}
