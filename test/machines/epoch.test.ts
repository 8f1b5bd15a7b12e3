import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compareEpochs, type Epoch, formatEpoch, grantEpoch } from "../../machines/node/epoch.js";

/** Few distinct counters, so that epochs share prefixes; large ones, as a root takes its own from the clock. */
const anyCounter = fc.oneof(fc.nat(3), fc.constantFrom(1_763_696_095_000, 2 ** 53 - 1));
const anyEpoch: fc.Arbitrary<Epoch> = fc.array(anyCounter, { maxLength: 5 });

describe("compareEpochs", () => {
  it.each<[Epoch, Epoch, number]>([
    [[], [], 0],
    [[], [0], -1],
    [[1], [2], -1],
    [[2], [1, 9, 9], 1],
    [[1, 2], [1, 2, 0], -1],
    [[1, 2, 3], [1, 2, 3], 0],
    [[2 ** 53 - 1], [0], 1],
  ])("of %j and %j is %i", (a, b, sign) => {
    expect(Math.sign(compareEpochs(a, b))).toBe(sign);
  });

  it("is a total order", () => {
    fc.assert(
      fc.property(anyEpoch, anyEpoch, anyEpoch, (a, b, c) => {
        const equal = JSON.stringify(a) === JSON.stringify(b);
        expect(compareEpochs(a, b) === 0).toBe(equal);
        expect(Math.sign(compareEpochs(a, b)) + Math.sign(compareEpochs(b, a))).toBe(0);
        if (compareEpochs(a, b) <= 0 && compareEpochs(b, c) <= 0) expect(compareEpochs(a, c)).toBeLessThanOrEqual(0);
      }),
      { numRuns: 1_000 },
    );
  });

  it("puts what a newer grantor gave above everything that an older one gave, below it included", () => {
    fc.assert(
      fc.property(anyEpoch, anyEpoch, fc.array(anyCounter), anyCounter, (older, newer, below, counter) => {
        fc.pre(older.length === newer.length && compareEpochs(older, newer) < 0);
        const granted = below.reduce<Epoch>((epoch, each) => grantEpoch(epoch, each), older);
        expect(compareEpochs(granted, grantEpoch(newer, counter))).toBeLessThan(0);
      }),
    );
  });
});

describe("grantEpoch", () => {
  it("outranks the grantor and earlier grants", () => {
    fc.assert(
      fc.property(anyEpoch, fc.nat(1_000), (grantor, counter) => {
        const first = grantEpoch(grantor, counter);
        expect(compareEpochs(first, grantor)).toBeGreaterThan(0);
        expect(compareEpochs(grantEpoch(grantor, counter + 1), first)).toBeGreaterThan(0);
      }),
    );
  });
});

describe("the text of an epoch", () => {
  it("has numbers of one width", () => {
    expect(formatEpoch([1_763_696_095_000, 3])).toBe("0001763696095000.0000000000000003");
    expect(formatEpoch([])).toBe("");
  });

  it("is in the order of the epochs, and compared with others and with lists", () => {
    fc.assert(
      fc.property(anyEpoch, anyEpoch, (a, b) => {
        const [one, other] = [formatEpoch(a), formatEpoch(b)];
        const order = Math.sign(compareEpochs(a, b));
        expect(one < other ? -1 : one > other ? 1 : 0).toBe(order);
        expect(Math.sign(compareEpochs(one, other))).toBe(order);
        expect(Math.sign(compareEpochs(one, b))).toBe(order);
        expect(Math.sign(compareEpochs(a, other))).toBe(order);
      }),
    );
  });

  it("is refused if it is none: a guard must not let pass what it cannot compare", () => {
    for (const text of ["a", "1.", ".1", "1.-2", " 1"]) expect(() => compareEpochs(text, [1])).toThrow(TypeError);
  });
});
