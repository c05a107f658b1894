// Importing "zod" gives "zod/mini" English messages for the rest of the worker's life. The product runs without them.

import { beforeAll } from "vitest";
import { config } from "zod/mini";

beforeAll(() => void config({ localeError: undefined }));
