// SPDX-License-Identifier: Apache-2.0
//! Links the installed libleat.
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=PKG_CONFIG_PATH");
    link("leat-service");
    link("leat");
}

fn pkg_config(option: &str, library: &str) -> Option<String> {
    let found = Command::new("pkg-config").args([option, &format!("{library} > 0.5.99")]).output().ok()?;
    found.status.success().then(|| String::from_utf8_lossy(&found.stdout).trim().to_owned())
}

fn link(library: &str) {
    let (Some(libdir), Some(flags)) = (pkg_config("--variable=libdir", library), pkg_config("--libs-only-L", library))
    else {
        println!(
            "cargo::error=leat needs pkg-config, and libleat 0.6 or later. Install Leat's Debian package libleat-dev, \
             or run `sudo ninja -C build install` in Leat's source. For another prefix, set PKG_CONFIG_PATH."
        );
        return;
    };
    // Only the flags name the folders of a build that is not installed. They leave out the system's folders.
    for folder in flags.split_whitespace().filter_map(|flag| flag.strip_prefix("-L")).chain([libdir.as_str()]) {
        println!("cargo::rustc-link-search=native={folder}");
    }
    println!("cargo::rustc-link-lib=dylib={library}");
}
