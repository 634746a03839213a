// SPDX-License-Identifier: Apache-2.0
//! Links the installed libleat.
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=PKG_CONFIG_PATH");
    link("leat-service");
    link("leat");
}

fn link(library: &str) {
    match Command::new("pkg-config").args(["--variable=libdir", &format!("{library} > 0.5.99")]).output() {
        Ok(found) if found.status.success() => {
            println!("cargo::rustc-link-search=native={}", String::from_utf8_lossy(&found.stdout).trim());
            println!("cargo::rustc-link-lib=dylib={library}");
        }
        _ => println!(
            "cargo::error=leat needs pkg-config, and libleat 0.6 or later. Install Leat's Debian package libleat-dev, \
             or run `sudo meson install -C build` in Leat's source. For another prefix, set PKG_CONFIG_PATH."
        ),
    }
}
