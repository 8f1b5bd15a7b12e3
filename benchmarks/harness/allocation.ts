/** Counts the bytes that this process allocates on V8's heap. Buffers lie outside the heap, and are not counted. */
import { GCProfiler, getHeapStatistics } from "node:v8";

/** Starts to count. The returned function stops, and returns the heap's growth plus what the collections have freed. */
export function countAllocation(): () => number {
  const profiler = new GCProfiler();
  profiler.start();
  const startBytes = getHeapStatistics().used_heap_size;
  return () => {
    let bytes = getHeapStatistics().used_heap_size - startBytes;
    for (const { beforeGC, afterGC } of profiler.stop().statistics)
      bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
    return bytes;
  };
}
