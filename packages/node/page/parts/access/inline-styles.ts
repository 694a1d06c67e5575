/**
 * xterm.js writes `<style>` elements and `style` attributes, which the content security policy forbids. These are turned into calls of the CSS
 * object model, which it allows. The option `documentOverride` would not do: xterm.js makes some elements without it.
 */

// The cells of a row are spans, and those in true colour get an attribute.
HTMLSpanElement.prototype.setAttribute = function (this: HTMLElement, name: string, value: string): void {
  if (name === "style") this.style.cssText = value;
  else Element.prototype.setAttribute.call(this, name, value);
};

/** Each `<style>` that `open` makes becomes a style sheet of the document. Returns what removes those again. */
export function withAdoptedStyles(open: () => void): () => void {
  const sheets = new Array<CSSStyleSheet>();
  const create = document.createElement.bind(document);
  const createElement = (tag: string): HTMLElement => {
    if (tag !== "style") return create(tag);
    const sheet = new CSSStyleSheet();
    sheets.push(sheet);
    document.adoptedStyleSheets.push(sheet);
    return Object.defineProperty(create("template"), "textContent", { set: sheet.replaceSync.bind(sheet) });
  };
  Object.assign(document, { createElement });
  try {
    open();
  } finally {
    Reflect.deleteProperty(document, "createElement");
  }
  return () => (document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => !sheets.includes(sheet)));
}
