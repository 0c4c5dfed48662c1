// The sign-in feature, if it is present.
import { type ComponentType, Fragment, type ReactNode } from "react";

interface Feature {
  SignInGate: ComponentType<{ children: ReactNode }>;
  signOut(): Promise<void>;
}
const [found] = Object.values(
  import.meta.glob<Feature>("../features/sign-in/index.ts", { eager: true }),
);
export const SignInGate = found?.SignInGate ?? Fragment;
export const signOut = found?.signOut ?? (async () => undefined);
