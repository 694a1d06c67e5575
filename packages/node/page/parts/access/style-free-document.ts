/**
 * xterm.js writes `<style>` elements and `style` attributes, which the content security policy forbids. Given this document, it sets the
 * same styles through the CSS object model.
 */
export function styleFreeDocument(): { readonly document: Document; readonly dispose: () => void } {
  const sheets: CSSStyleSheet[] = [];
  const createElement = (tag: string): HTMLElement => {
    if (tag !== "style") return Object.assign(document.createElement(tag), tag === "span" && { setAttribute });
    const sheet = new CSSStyleSheet();
    sheets.push(sheet);
    document.adoptedStyleSheets = [...document.adoptedStyleSheets, sheet];
    return Object.defineProperty(document.createElement("template"), "textContent", {
      set: sheet.replaceSync.bind(sheet),
    });
  };
  const get = (real: Document, key: string | symbol): unknown => {
    const value: unknown = key === "createElement" ? createElement : Reflect.get(real, key);
    return typeof value === "function" ? value.bind(real) : value;
  };
  return {
    document: new Proxy(document, { get }),
    dispose: () => (document.adoptedStyleSheets = document.adoptedStyleSheets.filter((sheet) => !sheets.includes(sheet))),
  };
}

function setAttribute(this: HTMLElement, name: string, value: string): void {
  if (name === "style") this.style.cssText = value;
  else HTMLElement.prototype.setAttribute.call(this, name, value);
}
