// Chooses a file, and reads the report of its load.
import type { Tab } from "./tab";

export async function chooseFile({ page }: Tab, button: string, name: string, buffer: Buffer) {
  const chooser = page.waitForEvent("filechooser");
  await page.getByRole("button", { name: button }).click();
  await (await chooser).setFiles({ name, mimeType: "application/octet-stream", buffer });
}

export const fact = ({ page }: Tab, label: string) =>
  page.locator("dt", { hasText: label }).locator("+ dd").textContent();
