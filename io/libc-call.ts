// Calls a function of libc, and keeps its error number.

import koffi from "koffi";

export type LibcCall = (...values: (number | string | Uint8Array | null)[]) => number;

const libc = koffi.load("libc.so.6");
const threadErrno = new Int32Array(koffi.view(libc.func("int *__errno_location()")(), 4));
let savedErrno = 0;

/** koffi checks the number and the types of the arguments at each call. */
export function libcCall(prototype: string): LibcCall {
  const call: LibcCall = libc.func(prototype);
  return (...values) => {
    const result = call(...values);
    // V8 may collect garbage at the next function call or allocation, and that can overwrite errno.
    savedErrno = threadErrno[0] ?? 0;
    return result;
  };
}

/** The error number of the last {@link libcCall} function that ran. It is valid only if that call failed. */
export const lastErrno = (): number => savedErrno;
