/**
 * Follows names through TypeScript sources: from a piece of code to the declarations that it names, through imports, and on from those.
 * It knows no types. So a class or an object counts as a whole, and a value that arrives as a parameter leads nowhere.
 */
import { posix } from "node:path";
import { parseSync } from "rolldown/utils";

/** A node of the syntax tree (ESTree). */
export interface Syntax {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  // oxlint-disable-next-line typescript/no-explicit-any
  readonly [member: string]: any;
}

export interface Code {
  /** From the root of the repository. */
  readonly file: string;
  readonly syntax: Syntax;
}

export interface Declaration extends Code {
  readonly name: string;
}

export interface Reference {
  readonly to: Declaration;
  /** The `b` of `a.b`. */
  readonly member: string | undefined;
}

/** A name that a file declares or imports, and the block or function in which it is visible. */
interface Binding {
  readonly scope: Syntax;
  readonly syntax: Syntax;
  readonly from?: { readonly specifier: string; readonly name: string };
}

type Comment = Syntax & { readonly value: string };

interface ParsedFile {
  readonly program: Syntax;
  readonly comments: readonly Comment[];
  readonly bindings: Map<string, Binding[]>;
  readonly declarations: Map<Binding, Declaration>;
}

export class SourceGraph {
  readonly #read: (file: string) => string;
  readonly #files = new Map<string, ParsedFile>();
  readonly #references = new Map<Syntax, readonly Reference[]>();

  constructor(read: (file: string) => string) {
    this.#read = read;
  }

  program(file: string): Syntax {
    return this.#parse(file).program;
  }

  /** The comments inside the code. Lines of `//` that follow each other are one comment. */
  comments({ file, syntax }: Code): readonly string[] {
    const texts: string[] = [];
    const source = this.#read(file);
    let previousEnd = 0;
    for (const { start, end, value } of this.#parse(file).comments.filter((each) => contains(syntax, each.start))) {
      const isContinuation = /^\n *$/.test(source.slice(previousEnd, start));
      texts.push(isContinuation ? `${texts.pop()} ${value.trim()}` : value.trim());
      previousEnd = end;
    }
    return texts;
  }

  /** The value of a string literal, or of a constant that holds one. */
  stringValue({ file, syntax }: Code): string | undefined {
    if (syntax.type !== "Identifier") return typeof syntax.value === "string" ? syntax.value : undefined;
    const constant = this.#resolve(file, syntax.name, syntax.start);
    return constant?.syntax.init ? this.stringValue({ file: constant.file, syntax: constant.syntax.init }) : undefined;
  }

  /** What the code names outside itself, apart from types and libraries. */
  references({ file, syntax }: Code): readonly Reference[] {
    const known = this.#references.get(syntax);
    if (known !== undefined) return known;
    const references: Reference[] = [];
    walk(syntax, (node, parent) => {
      if (node.type !== "Identifier") return;
      const member: string | undefined =
        parent?.type === "MemberExpression" && !parent.computed ? parent.property.name : undefined;
      const to = this.#resolve(file, node.name, node.start, member);
      if (to !== undefined && !(to.file === file && contains(syntax, to.syntax.start))) references.push({ to, member });
    });
    this.#references.set(syntax, references);
    return references;
  }

  /** The innermost declaration of the name that is visible at the position. `member` picks from a module that is imported as a whole. */
  #resolve(file: string, name: string, position: number, member?: string): Declaration | undefined {
    const { bindings, declarations } = this.#parse(file);
    const visible = bindings.get(name)?.filter(({ scope }) => contains(scope, position)) ?? [];
    const binding = visible.toSorted((a, b) => b.scope.start - a.scope.start)[0];
    if (binding === undefined) return undefined;
    if (binding.from === undefined) {
      if (!declarations.has(binding)) declarations.set(binding, { file, name, syntax: binding.syntax });
      return declarations.get(binding);
    }
    const source = importedFile(file, binding.from.specifier);
    const exported = binding.from.name === "*" ? member : binding.from.name;
    if (source === undefined) return undefined;
    if (exported === undefined) return { file: source, name, syntax: this.program(source) };
    const declaration = this.#resolve(source, exported, this.program(source).end - 1);
    if (declaration === undefined) throw new Error(`${file} imports ${exported}, whose declaration was not found in ${source}`);
    return declaration;
  }

  #parse(file: string): ParsedFile {
    const known = this.#files.get(file);
    if (known !== undefined) return known;
    // The added line ends the program with a position that lies in no inner scope.
    const result = parseSync(file, `${this.#read(file)}\n;`, { preserveParens: false });
    const program = result.program as unknown as Syntax;
    const parsed = { program, comments: result.comments, bindings: collectBindings(program), declarations: new Map() };
    this.#files.set(file, parsed);
    return parsed;
  }
}

const typeMembers = new Set([
  "typeAnnotation",
  "typeArguments",
  "typeParameters",
  "returnType",
  "implements",
  "superTypeArguments",
]);
const typeDeclarations = new Set(["TSInterfaceDeclaration", "TSTypeAliasDeclaration"]);

/** Visits all nodes, parents first. It leaves out types, and the names of members such as the `b` of `a.b` and of `{ b: 1 }`. */
export function walk(node: Syntax, visit: (node: Syntax, parent: Syntax | undefined) => void, parent?: Syntax): void {
  if (typeDeclarations.has(node.type) || node.importKind === "type" || node.exportKind === "type") return;
  visit(node, parent);
  for (const member in node) {
    const value = node[member];
    if (typeof value !== "object" || value === null || typeMembers.has(member)) continue;
    if ((member === "key" || member === "property") && !node.computed) continue;
    if (value.type !== undefined) walk(value, visit, node);
    else if (Array.isArray(value)) for (const child of value) if (child !== null) walk(child, visit, node);
  }
}

/** The value of a member of an object literal or a class. */
export function memberOf(node: Syntax, name: string): Syntax | undefined {
  const members: readonly Syntax[] = node.type === "ClassBody" ? node.body : (node.properties ?? []);
  return members.find(({ key }) => key?.type === "Identifier" && key.name === name)?.value;
}

const contains = ({ start, end }: Syntax, position: number): boolean => start <= position && position < end;

const scopeTypes = /^(Program|BlockStatement|For\w*Statement|SwitchStatement|CatchClause|\w*Function(Declaration|Expression))$/;

function collectBindings(program: Syntax): Map<string, Binding[]> {
  const bindings = new Map<string, Binding[]>();
  const bind = (name: string, binding: Binding): void => void bindings.set(name, [...(bindings.get(name) ?? []), binding]);
  const scopes = [program];
  walk(program, (node) => {
    while (scopes.length > 1 && !contains(scopes.at(-1) ?? program, node.start)) scopes.pop();
    const scope = scopes.at(-1) ?? program;
    if (node.type === "VariableDeclarator" || node.type === "FunctionDeclaration" || node.type === "ClassDeclaration")
      for (const name of boundNames(node.id)) bind(name, { scope, syntax: node });
    for (const parameter of node.params ?? [])
      for (const name of boundNames(parameter)) bind(name, { scope: node, syntax: parameter });
    if (node.type === "ImportDeclaration" || (node.type === "ExportNamedDeclaration" && node.source !== null)) {
      for (const each of node.specifiers) {
        const name: string = each.exported === undefined ? (each.imported?.name ?? "*") : each.local.name;
        bind((each.exported ?? each.local).name, { scope, syntax: each, from: { specifier: node.source.value, name } });
      }
    }
    if (scopeTypes.test(node.type)) scopes.push(node);
  });
  return bindings;
}

/** The names that a pattern such as `{ a, b: [c] = [] }` declares. */
function boundNames(pattern: Syntax | null): readonly string[] {
  switch (pattern?.type) {
    case "Identifier":
      return [pattern.name];
    case "ObjectPattern":
      return pattern.properties.flatMap(boundNames);
    case "ArrayPattern":
      return pattern.elements.flatMap(boundNames);
    case "Property":
      return boundNames(pattern.value);
    case "AssignmentPattern":
      return boundNames(pattern.left);
    case "RestElement":
      return boundNames(pattern.argument);
    default:
      return [];
  }
}

/** Undefined for a library, or for a file that is no TypeScript. */
function importedFile(importer: string, specifier: string): string | undefined {
  if (specifier.startsWith(".")) return specifier.endsWith(".ts") ? posix.join(posix.dirname(importer), specifier) : undefined;
  const [, name, path] = /^@aether\/(\w+)\/internal\/(.+)$/.exec(specifier) ?? [];
  return name === undefined ? undefined : `packages/${name}/src/${path}.ts`;
}
