// The columns of the event that starts a campaign, which its templates can insert.
import { createContext } from "react";

export const EventPropertiesContext = createContext<readonly { name: string; label: string }[]>([]);
