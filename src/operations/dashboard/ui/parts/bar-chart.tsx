/** Values over time, one bar for each period. The pointer and the arrow keys choose a bar, whose value is then shown. */
import "./bar-chart.css";
import { useState } from "preact/hooks";
import { duration, time } from "../format.js";
import type { Tone } from "./layout.js";

interface BarChartProps {
  readonly label: string;
  readonly tone: Tone;
  readonly fromMs: number;
  readonly stepMs: number;
  /** Null for a period without a value. */
  readonly values: readonly (number | null)[];
  readonly format: (value: number) => string;
  /** Whether a value is a sum over its period. */
  readonly isSum?: boolean;
}

export function BarChart({ label, tone, fromMs, stepMs, values, format, isSum = false }: BarChartProps) {
  const [chosen, choose] = useState<number | null>(null);
  const last = values.length - 1;
  const place = Math.min(chosen ?? last, last);
  const peak = Math.max(0, ...values.map((value) => value ?? 0));
  const textOf = (value: number | null = null): string =>
    value === null ? "none" : `${format(value)}${isSum ? ` in ${duration(stepMs)}` : ""}`;
  const readout = `${time(fromMs + place * stepMs)}: ${textOf(values[place])}`;
  const onKeyDown = (event: KeyboardEvent): void => {
    const next = { ArrowLeft: place - 1, ArrowRight: place + 1, Home: 0, End: last }[event.key];
    if (next === undefined) return;
    event.preventDefault();
    choose(Math.max(0, Math.min(next, last)));
  };
  return (
    <div class={`bar-chart ${tone}`}>
      <div
        role="slider"
        tabIndex={0}
        aria-label={label}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={place}
        aria-valuetext={readout}
        onKeyDown={onKeyDown}
        onFocus={() => choose(place)}
        onBlur={() => choose(null)}
        onPointerLeave={() => choose(null)}
      >
        {values.map((value, each) => (
          <span key={each} class={each === chosen ? "chosen" : ""} onPointerEnter={() => choose(each)}>
            {value === null || (isSum && value === 0) ? null : (
              <i style={{ height: `${(100 * value) / (peak || 1)}%` }} />
            )}
          </span>
        ))}
      </div>
      <div class="row spread" aria-hidden="true">
        <span>{duration(values.length * stepMs)} ago</span>
        {chosen === null ? peak > 0 && <span>peak {textOf(peak)}</span> : <span class="readout">{readout}</span>}
        <span>now</span>
      </div>
    </div>
  );
}
