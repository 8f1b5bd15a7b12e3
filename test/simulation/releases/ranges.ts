/** Draws numbers from wide ranges. Each order of magnitude is equally likely, so small values are as common as large ones. */
import type { Dice } from "../fleet/dice.js";

export function between(dice: Dice, min: number, max: number): number {
  return min * (max / min) ** dice.random();
}

export function wholeBetween(dice: Dice, min: number, max: number): number {
  return Math.floor(between(dice, min, max + 1));
}
