// The map of addresses. Small blocks show a shape for each address, and large blocks a pixel.

import type { VNode } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import {
  type Addresses,
  type BlockMap,
  CELLS,
  type Query,
  ipv4Number,
  ipv4Text,
} from "#web/view.ts";
import { KINDS, countedName, kindOf } from "./words.ts";

const MAX_SHAPES = 1_024;
const PIXEL_COLUMNS = 256;
const MAX_PIXEL_ROWS = 128;

interface Selection {
  readonly query: Query;
  readonly select: (ip: string) => void;
}

export function AddressMaps({
  addresses,
  ...selection
}: Selection & { readonly addresses: Addresses }): VNode {
  const { counts, maps } = addresses;
  return (
    <>
      {maps.map((map) => (
        <Block key={map.cidr} {...map} {...selection} />
      ))}
      <ul class="legend">
        {KINDS.filter((kind) => kind in counts).map((kind) => (
          <li key={kind}>
            <i class={`cell ${kind}`} /> <b>{counts[kind]}</b>{" "}
            {countedName(kind, counts[kind] ?? 0)}
          </li>
        ))}
      </ul>
    </>
  );
}

function Block({ cidr, first, cells, query, select }: BlockMap & Selection): VNode {
  const isNarrow = useMedia("(max-width: 52rem)");
  const isLarge = cells.length > MAX_SHAPES;
  const columns = isLarge
    ? PIXEL_COLUMNS * (cells.length > PIXEL_COLUMNS * MAX_PIXEL_ROWS ? 2 : 1)
    : isNarrow
      ? 16
      : 32;
  const selected = ipv4Number(query.ip) - first;
  const isPartial = cells.length < 2 ** (32 - Number(cidr.split("/")[1]));
  const pick = (index: number): void =>
    select(ipv4Text(first + Math.max(0, Math.min(cells.length - 1, index))));
  function walk(event: KeyboardEvent): void {
    const step = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -columns, ArrowDown: columns }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    pick(cells[selected] === undefined ? 0 : selected + step);
  }
  const Drawing = isLarge ? Pixels : Shapes;
  return (
    <>
      <h2>
        {query.node} {cidr}
        {isPartial && `, first ${cells.length} addresses`}
      </h2>
      <div
        role="application"
        tabIndex={0}
        aria-label={`Map of ${cidr}. Arrow keys select an address.`}
        onKeyDown={walk}
      >
        <Drawing
          {...{ first, cells, columns, selected, pick }}
          isSearch={query.find.trim() !== ""}
        />
      </div>
    </>
  );
}

interface DrawingProps extends Omit<BlockMap, "cidr"> {
  readonly columns: number;
  readonly selected: number;
  readonly isSearch: boolean;
  readonly pick: (index: number) => void;
}

function Shapes({ first, cells, columns, selected, isSearch, pick }: DrawingProps): VNode {
  return useMemo(
    () => (
      <div class="shapes" style={{ "--columns": columns }} aria-hidden="true">
        {Array.from(cells, (cell, index) => (
          <>
            {index % columns === 0 && <small>.{(first + index) % 256}</small>}
            <i
              class={`cell ${kindOf(cell)}`}
              data-faded={isSearch && cell === cell.toLowerCase()}
              data-selected={index === selected}
              title={ipv4Text(first + index)}
              onClick={() => pick(index)}
            />
          </>
        ))}
      </div>
    ),
    [cells, columns, selected, isSearch],
  );
}

function Pixels({ cells, columns, selected, isSearch, pick }: DrawingProps): VNode {
  const canvas = useRef<HTMLCanvasElement>(null);
  const isDark = useMedia("(prefers-color-scheme: dark)");
  const rows = cells.length / columns;
  useLayoutEffect(() => {
    const pen = canvas.current?.getContext("2d");
    if (!pen) return;
    const style = getComputedStyle(document.body);
    const colours = new Map<string, string>(
      KINDS.map((kind) => [CELLS[kind], style.getPropertyValue(`--${kind}`)]),
    );
    pen.reset();
    for (let row = 0; row < rows; row++)
      for (const { 0: run, 1: cell = "", index } of cells
        .slice(row * columns, (row + 1) * columns)
        .matchAll(/(.)\1*/g)) {
        pen.globalAlpha = isSearch && colours.has(cell) ? 0.15 : 1;
        pen.fillStyle = colours.get(cell.toLowerCase()) ?? "";
        pen.fillRect(index, row, run.length, 1);
      }
    pen.globalAlpha = 1;
    pen.strokeStyle = style.color;
    pen.strokeRect((selected % columns) - 1.5, Math.floor(selected / columns) - 1.5, 4, 4);
  }, [cells, selected, isSearch, isDark]);
  return (
    <canvas
      ref={canvas}
      width={columns}
      height={rows}
      onClick={({ offsetX, offsetY, currentTarget }) => {
        const scale = columns / currentTarget.clientWidth;
        pick(Math.floor(offsetY * scale) * columns + Math.floor(offsetX * scale));
      }}
    />
  );
}

function useMedia(condition: string): boolean {
  const [matches, setMatches] = useState(() => matchMedia(condition).matches);
  useLayoutEffect(() => {
    const media = matchMedia(condition);
    const update = (): void => setMatches(media.matches);
    media.addEventListener("change", update);
    return () => media.removeEventListener("change", update);
  }, [condition]);
  return matches;
}
