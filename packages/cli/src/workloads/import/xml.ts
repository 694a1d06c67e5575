/** The XML of a machine's description, simplified so that the spellings of all exporters look alike. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { parseXml, XmlElement } from "@rgrove/parse-xml";
import { cannotImport } from "./machine.ts";

/**
 * An XML element. Its name and the names of its attributes are in lower case and without namespace prefixes, since exporters differ in both.
 * Values keep their case.
 */
export interface Element {
  readonly name: string;
  readonly attributes: ReadonlyMap<string, string>;
  readonly children: readonly Element[];
  /** Empty for an element with children. */
  readonly text: string;
}

export function parseDescriptor(text: string, path: string): Element {
  try {
    return simplify(parseXml(text.trimStart()).root!);
  } catch (error) {
    throw cannotImport(`${path} is not well-formed XML: ${errorText(error).split("\n")[0]}`);
  }
}

function simplify(xml: XmlElement): Element {
  const attributes = new Map(Object.entries(xml.attributes).map(([name, value]) => [localName(name), value]));
  const childElements = xml.children.filter((child) => child instanceof XmlElement);
  const text = childElements.length > 0 ? "" : xml.children.map((child) => ("text" in child ? child.text : "")).join("");
  return { name: elementName(xml, attributes), attributes, children: childElements.map(simplify), text: text.trim() };
}

/** The draft 0.9, which old versions of VMware and VirtualBox write, has <Section xsi:type="ovf:DiskSection_Type"> for <DiskSection>. */
function elementName(xml: XmlElement, attributes: ReadonlyMap<string, string>): string {
  const name = localName(xml.name);
  const type = attributes.get("type");
  const isNamedByType = (name === "section" || name === "content") && type !== undefined;
  return isNamedByType ? localName(type.replace(/_Type$/, "")) : name;
}

/** "disksection" of "ovf:DiskSection". */
const localName = (name: string): string => name.slice(name.indexOf(":") + 1).toLowerCase();

/** The elements with one of these names at any depth, in the order of the file. The search does not enter an element that it has found. */
export const findAll = (root: Element, ...names: readonly string[]): readonly Element[] =>
  root.children.flatMap((child) => (names.includes(child.name) ? [child] : findAll(child, ...names)));

/** The text of the first child with this name. Empty if the child or the element is missing. */
export const field = (element: Element | undefined, name: string): string =>
  element?.children.find((child) => child.name === name)?.text ?? "";

/** Empty if the attribute or the element is missing. */
export const attribute = (element: Element | undefined, name: string): string => element?.attributes.get(name) ?? "";

export const indexBy = (elements: readonly Element[], attributeName: string): ReadonlyMap<string, Element> =>
  new Map(elements.map((element) => [attribute(element, attributeName), element]));

export const childOf = (element: Element | undefined, name: string): Element | undefined =>
  element?.children.find((child) => child.name === name);

export const childrenOf = (element: Element | undefined, name: string): readonly Element[] =>
  element?.children.filter((child) => child.name === name) ?? [];
