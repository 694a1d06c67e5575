/**
 * The fleet in groups. Few nodes are links with their names; many are cells on a canvas, and each group links to its list. A `NodeLine` is
 * the tuple [name, pool, zone, rack, health].
 */
import type { NodeLine } from "@aether/core/internal/monitoring/overview/shapes";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { href, setFilter } from "../data/navigation.ts";
import { shown, state } from "../data/state.ts";
import { byName } from "../text/merge.ts";
import { shapes, toneOf, worstFirst, type Tone } from "../text/tones.ts";
import { counted, numberText } from "../text/words.ts";
import { Card, Choice, Mark, Status } from "./basics.tsx";

/** In the order of their columns in a `NodeLine`, which `groupOf` relies on. */
export const groupings = ["pool", "zone", "rack"];
const namedMax = 48;
const groupsMax = 200;

export const groupOf = (node: NodeLine, by: string): string => node[groupings.indexOf(by) + 1]!;

export function FleetMap() {
  const { nodes, status } = shown();
  const by = groupings.find((each) => each === state.place.query["by"]) ?? "pool";
  // The same elements while no node changes, so that a heartbeat draws nothing.
  const map = useMemo(() => {
    const groups = [...Map.groupBy(nodes, (node) => groupOf(node, by))].toSorted(([a], [b]) => byName(a, b));
    const pitch = cellPitch(nodes.length);
    return (
      <>
        <p class="legend">
          {countByState(nodes).map(([health, count]) => (
            <a key={health} href={href({ view: "nodes", query: { health } })}>
              <Status of={health}>{`${numberText(count)} ${health}`}</Status>
            </a>
          ))}
        </p>
        <div class={mapClass(groups.length, pitch)}>
          {groups.slice(0, groupsMax).map(([name, members]) => (
            <div key={name}>
              <h3>
                <a href={href({ view: "nodes", query: { [by]: name } })}>{name || `no ${by}`}</a>{" "}
                <span class="quiet">{groups.length > 8 ? members.length : counted(members.length, "node")}</span>
              </h3>
              {nodes.length > namedMax ? <Cells nodes={members} pitch={pitch} /> : <Tiles nodes={members} />}
            </div>
          ))}
        </div>
        {groups.length > groupsMax && (
          <p class="more">The list of nodes has the other {counted(groups.length - groupsMax, by)}.</p>
        )}
      </>
    );
  }, [nodes, by, status.leader, shown().members, state.place.at, state.isDark]);
  return (
    <Card
      title="Fleet"
      tools={<Choice label="Group by" options={groupings} value={by} onChoose={(next) => setFilter("by", next)} />}
    >
      {map}
    </Card>
  );
}

/** The side of a cell, in CSS pixels. */
function cellPitch(nodeCount: number): number {
  if (nodeCount > 1_500) return 9;
  if (nodeCount > 300) return 14;
  return 20;
}

function mapClass(groupCount: number, pitch: number): string {
  if (groupCount <= 8) return "map";
  return pitch < 10 ? "map most" : "map many";
}

/** The worst first. */
function countByState(nodes: readonly NodeLine[]): readonly (readonly [string, number])[] {
  const counts = new Map<string, number>();
  for (const node of nodes) counts.set(node[4], (counts.get(node[4]) ?? 0) + 1);
  return worstFirst(
    [...counts].toSorted(([a], [b]) => byName(a, b)),
    ([health]) => health,
  );
}

export function roleOf(name: string): string {
  const { status, members } = shown();
  if (name === status.leader) return "leader";
  return members.some((member) => member.name === name) ? "member" : "agent";
}

const Tiles = ({ nodes }: { readonly nodes: readonly NodeLine[] }) => (
  <ul class="tiles">
    {nodes.map(([name, , , , health]) => (
      <li key={name}>
        <a class={toneOf(health)} href={href({ view: "nodes", id: name })}>
          <Mark tone={toneOf(health)} />
          <b>{name}</b> <span>{health === "ok" ? roleOf(name) : `${roleOf(name)}, ${health}`}</span>
        </a>
      </li>
    ))}
  </ul>
);

const paths = new Map(Object.entries(shapes).map(([tone, path]) => [tone, new Path2D(path)]));

/** Only cells whose tone has changed are painted again. */
function Cells({ nodes, pitch }: { readonly nodes: readonly NodeLine[]; readonly pitch: number }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [columns, setColumns] = useState(0);
  const rows = columns === 0 ? 0 : Math.ceil(nodes.length / columns);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([box]) => setColumns(Math.max(1, Math.floor(box!.contentRect.width / pitch))));
    observer.observe(canvas.current!.parentElement!);
    return () => observer.disconnect();
  }, [pitch]);
  // What is painted so far. A new, empty sheet makes the effect below resize the canvas and paint all cells.
  const sheet = useMemo(
    () => ({ painted: new Array<Tone>(), colours: new Map<Tone, string>() }),
    [columns, nodes.length, pitch, state.isDark],
  );
  useLayoutEffect(() => {
    const element = canvas.current!;
    const { painted, colours } = sheet;
    if (columns === 0) return;
    const side = Math.round(pitch * devicePixelRatio);
    if (painted.length === 0) {
      element.width = columns * side;
      element.height = rows * side;
    }
    const pen = element.getContext("2d")!;
    nodes.forEach((node, at) => {
      const tone = toneOf(node[4]);
      if (painted[at] === tone) return;
      painted[at] = tone;
      if (!colours.has(tone))
        colours.set(tone, getComputedStyle(element).getPropertyValue(tone === "good" ? "--calm" : `--${tone}`));
      // The shapes are 12 units wide, and the 13th is the gap between cells.
      pen.setTransform(side / 13, 0, 0, side / 13, (at % columns) * side, Math.floor(at / columns) * side);
      pen.clearRect(0, 0, 13, 13);
      pen.fillStyle = colours.get(tone)!;
      pen.fill(paths.get(tone)!, "evenodd");
    });
  });
  const nodeAt = ({ offsetX, offsetY }: MouseEvent) => nodes[Math.floor(offsetY / pitch) * columns + Math.floor(offsetX / pitch)];
  return (
    <canvas
      ref={canvas}
      role="img"
      aria-label={countByState(nodes)
        .map(([health, count]) => `${count} ${health}`)
        .join(", ")}
      style={{ width: `${columns * pitch}px`, height: `${rows * pitch}px` }}
      onMouseMove={(event) => {
        const node = nodeAt(event);
        event.currentTarget.title = node === undefined ? "" : `${node[0]}: ${node[4]}`;
      }}
      onClick={(event) => {
        const node = nodeAt(event);
        if (node !== undefined) location.hash = href({ view: "nodes", id: node[0] });
      }}
    />
  );
}
