/** Version of the kit and its provider. */
export const version = "0.1.0";
