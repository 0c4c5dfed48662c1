// Short messages at the bottom of the window, for outcomes that have no place on the screen.
import { notifications } from "@mantine/notifications";
import { errorText } from "@/i18n/errors";
import { currentLanguage } from "@/i18n/language";

export function notify(message: string): void {
  notifications.show({ message, role: "status" });
}

export function notifyWarning(message: string): void {
  notifications.show({ message, role: "status", color: "yellow", autoClose: 10_000 });
}

export function notifyError(error: unknown): void {
  notifications.show({
    message: errorText(currentLanguage(), error),
    color: "red",
    autoClose: 10_000,
  });
}
