// Tells glibc's malloc(3) to return free memory to the system.

import { libcCall } from "#io/libc-call.ts";

const M_TRIM_THRESHOLD = -1;
const FREE_TOP_BYTES = 512 * 1_024;
const mallopt = libcCall("int mallopt(int parameter, int value)");

/**
 * Each thread has its own heap, and malloc_trim(3) shortens only the main thread's. The others keep a free end of up to twice
 * the largest buffer that was ever freed, which is the code cache. V8's compiler thread leaves megabytes there.
 */
export const limitFreeHeap = (): void => void mallopt(M_TRIM_THRESHOLD, FREE_TOP_BYTES);
