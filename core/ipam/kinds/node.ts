// A node's part of a manifest; nobody writes it, but everybody may ask what its fields mean.

import * as z from "zod/mini";

export const nodeSpec = z.strictObject({
  subnets: z.readonly(z.array(z.string())).check(z.describe("The node's address blocks.")),
});
