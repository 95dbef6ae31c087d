// The caption above the stage. All of its content is set as text.

import type { Step } from "./steps";

const MIN_FONT_PX = 12;

function element(tag: string, className: string, textContent: string): HTMLElement {
  return Object.assign(document.createElement(tag), { className, textContent });
}

export class Caption {
  private key = "";

  constructor(private readonly box: HTMLElement) {}

  /** Asks a step's question. Each choice is a button with its index in `data-choice`. */
  ask({ ask, choices }: Step): void {
    const buttons = choices.map((choice, index) => {
      const button = element("button", "", choice);
      button.dataset["choice"] = String(index);
      return button;
    });
    const row = element("div", "choices", "");
    row.append(...buttons);
    this.show(`? ${ask}`, [element("b", "predict", "Predict: "), ask ?? ""], row);
  }

  /** Shows a step's caption. `choice` is the answer that the user gave, if any. */
  say({ say, missing, answer }: Step, choice?: string): void {
    if (missing !== null) return this.show(`! ${say}`, [element("b", "wrong", "Not in this run: "), element("s", "", say), " ", element("small", "", `(${missing})`)]);
    const isRight = choice === answer;
    const verdict = choice === undefined ? [] : [element("b", isRight ? "right" : "wrong", isRight ? "✓ Correct. " : `✗ The answer is “${answer}”. `)];
    this.show(`${choice} ${say}`, [...verdict, say]);
  }

  plain(text: string): void {
    this.show(text, [text]);
  }

  /** Reduces the type until the text fits. */
  fit(): void {
    const { box } = this;
    box.style.fontSize = "";
    for (let size = parseFloat(getComputedStyle(box).fontSize); box.scrollHeight > box.clientHeight && size > MIN_FONT_PX; ) box.style.fontSize = `${--size}px`;
  }

  private show(key: string, content: (Node | string)[], ...more: Node[]): void {
    if (key === this.key) return;
    this.key = key;
    const paragraph = element("p", "", "");
    paragraph.append(...content);
    this.box.replaceChildren(paragraph, ...more);
    this.fit();
  }
}
