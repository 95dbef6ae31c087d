// Finds layout faults on the stage. The functions run in the page, so they use nothing outside their bodies.
/* oxlint-disable unicorn/consistent-function-scoping */

/** Describes each label that is clipped or overlapped, and each part of the stage that is off screen. */
export function layoutFaults(mustFitScreen: boolean): string[] {
  const faults: string[] = [];
  const visible = (selector: string, root: ParentNode = document): Element[] => [...root.querySelectorAll(selector)].filter((one) => one.getBoundingClientRect().width > 0);
  const contains = (outer: DOMRect, inner: DOMRect, slack: number): boolean =>
    inner.left >= outer.left - slack && inner.right <= outer.right + slack && inner.top >= outer.top - slack && inner.bottom <= outer.bottom + slack;
  const screen = new DOMRect(0, -scrollY, innerWidth, mustFitScreen ? innerHeight : Infinity);
  for (const part of visible(".caption, .scene, .transport > *, .lesson-bar > *, #summary p, .highlighted")) {
    if (!contains(screen, part.getBoundingClientRect(), 1)) faults.push(`off screen: ${part.textContent!.slice(0, 40)}`);
  }
  for (const caption of visible(".caption")) {
    if (caption.scrollHeight > caption.clientHeight || !caption.textContent) faults.push("the caption is clipped or empty");
    if (mustFitScreen && parseFloat(getComputedStyle(caption).fontSize) < 20) faults.push("the caption is smaller than 20px");
  }
  for (const scene of visible(".scene")) {
    // A text's box includes the space above and below its letters.
    const texts = visible("text", scene).map((text) => {
      const [{ x, y, width, height }, size] = [text.getBoundingClientRect(), parseFloat(getComputedStyle(text).fontSize)];
      return { text, size, box: new DOMRect(x + 1, y + height / 2 - size * 0.4, width - 2, size * 0.8) };
    });
    if (texts.length === 0) faults.push("the picture is empty");
    const frames = visible(".card .frame", scene);
    for (const [index, { text, size, box }] of texts.entries()) {
      const meets = (other: DOMRect): boolean => box.left < other.right && other.left < box.right && box.top < other.bottom && other.top < box.bottom;
      const own = text.closest(".card")?.querySelector(".frame");
      if (!contains(scene.getBoundingClientRect(), box, 1) || (own && !contains(own.getBoundingClientRect(), box, 1))) faults.push(`clipped: ${text.textContent}`);
      if (text.textContent!.endsWith("…") && own && !text.textContent!.startsWith("waiting")) faults.push(`truncated: ${text.textContent}`);
      if (mustFitScreen && !scene.closest("#summary") && size < 12) faults.push(`${size}px is too small: ${text.textContent}`);
      if (frames.some((frame) => frame !== own && meets(frame.getBoundingClientRect()))) faults.push(`over a node: ${text.textContent}`);
      for (const other of texts.slice(index + 1).filter((one) => meets(one.box))) faults.push(`overlap: ${text.textContent} and ${other.text.textContent}`);
    }
  }
  return faults;
}

/** The nodes that the current step should highlight, and that the stage does not. */
export function missingHighlights(): string[] {
  const { nodes, steps } = JSON.parse(document.querySelector("#replay .run-facts")!.textContent!) as { nodes: { name: string }[]; steps: { highlight: string[] }[] };
  const step = steps[Number(document.querySelector<HTMLElement>(".theatre")!.dataset["step"]) - 1];
  const shown = [...document.querySelectorAll<SVGElement>(".scene .highlighted")].map((one) => nodes[Number(one.dataset["node"])].name);
  return step.highlight.filter((name) => !shown.includes(name));
}

/** The number of visible controls. */
export function countControls(): number {
  return [...document.querySelectorAll("a, button, select, input, summary")].filter((one) => one.getBoundingClientRect().width > 0).length;
}
