//! The time zone of this machine, which a new `tagma up` takes.

use std::env;

use crate::args::parse_zone;

const UTC: &str = "UTC";

/// The IANA name of the zone in `TZ`, or else in the system's settings. UTC if it has none.
pub(super) fn machine_zone() -> String {
    let setting = env::var("TZ").ok();
    let setting = setting.filter(|text| !text.ends_with("/etc/localtime"));
    let setting = setting.or_else(|| iana_time_zone::get_timezone().ok());
    zone_of(&setting.unwrap_or_default())
}

/// `setting` is a name or the path of a zone's file, which `TZ` may start with a colon.
fn zone_of(setting: &str) -> String {
    let name = setting.rsplit("zoneinfo/").next().unwrap_or(setting);
    let name = name.trim_start_matches(':');
    // Servers and containers have UTC by default, so its other names are no choice either.
    let is_utc = matches!(
        name.trim_start_matches("Etc/"),
        "UTC" | "UCT" | "GMT" | "Universal" | "Zulu"
    );
    let zone = parse_zone(name).ok().filter(|_| !is_utc);
    zone.unwrap_or_else(|| UTC.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_is_a_name_or_a_path() {
        for setting in [
            "Asia/Shanghai",
            ":Asia/Shanghai",
            ":/usr/share/zoneinfo/Asia/Shanghai",
        ] {
            assert_eq!(zone_of(setting), "Asia/Shanghai", "{setting}");
        }
        for setting in ["", "Etc/UTC", "CST-8"] {
            assert_eq!(zone_of(setting), UTC, "{setting}");
        }
    }
}
