# SPDX-License-Identifier: Apache-2.0
# What leat doctor asks for. A changed kernel command line takes effect at the next boot.
- name: Refuse an address or a card that the host uses
  ansible.builtin.command:
    argv: "{{ ['sh', '-s', leat_ip | default('')] + (cards if leat_net.kind == 'pci' else []) }}"
    stdin: "{{ lookup('file', 'unused.sh') }}"
  vars:
    cards: "{{ [leat_net.interface, leat_net.backup | default('')] | select | list }}"
  when: leat_net.kind in ['pci', 'af_xdp']
  changed_when: false
  check_mode: false

- name: Refuse to disable or to interrupt a worker's core
  ansible.builtin.assert:
    that: (leat_offline_cores + leat_interrupt_cores) | map('int') | intersect(leat_cores | map('int')) | length == 0
    fail_msg: leat_offline_cores and leat_interrupt_cores must not list any of leat_cores
    quiet: true

- name: Detect a container, whose kernel is not ours to tune
  ansible.builtin.command: systemd-detect-virt --container
  register: leat_container
  changed_when: false
  failed_when: false
  check_mode: false

- name: Set socket buffers, huge pages and NUMA balancing
  ansible.builtin.copy:
    dest: /etc/sysctl.d/60-leat.conf
    mode: "0644"
    content: |
      net.core.rmem_max = 33554432
      net.core.wmem_max = 33554432
      {% if leat_huge_pages | int > 0 %}
      vm.nr_hugepages = {{ leat_huge_pages }}
      {% endif %}
      {% if leat_disable_numa_balancing | bool %}
      kernel.numa_balancing = 0
      {% endif %}
  register: leat_sysctl

- name: Apply them
  ansible.builtin.command: /lib/systemd/systemd-sysctl /etc/sysctl.d/60-leat.conf
  when: leat_sysctl is changed and leat_container.rc != 0
  changed_when: true

- name: Give the service the privileges of its port
  when: leat_net.kind == 'af_xdp'
  block:
    - name: Create the unit's directory
      ansible.builtin.file: {path: /etc/systemd/system/leat.service.d, state: directory, mode: "0755"}
    - name: Extend the unit
      ansible.builtin.copy:
        dest: /etc/systemd/system/leat.service.d/port.conf
        mode: "0644"
        content: |
          [Service]
          AmbientCapabilities=CAP_BPF CAP_PERFMON CAP_SYS_ADMIN
          CapabilityBoundingSet=CAP_BPF CAP_PERFMON CAP_SYS_ADMIN
      register: leat_unit
    - name: Reload systemd
      ansible.builtin.systemd: {daemon_reload: true}
      when: leat_unit is changed

- name: Enable the IOMMU from the next boot on
  ansible.builtin.copy:
    dest: /etc/default/grub.d/leat-iommu.cfg
    mode: "0644"
    content: |
      GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX intel_iommu=on iommu=pt"
  when: leat_net.kind == 'pci' and leat_container.rc != 0
  register: leat_iommu

- name: Reserve the cores
  when: leat_cores | length > 0 and leat_container.rc != 0
  block:
    - name: Run them at full speed
      ansible.builtin.copy:
        dest: /etc/tmpfiles.d/leat-governor.conf
        mode: "0644"
        content: |
          {% for core in leat_cores %}
          w- /sys/devices/system/cpu/cpu{{ core }}/cpufreq/scaling_governor - - - - performance
          {% endfor %}
          {% for core in leat_offline_cores %}
          w- /sys/devices/system/cpu/cpu{{ core }}/online - - - - 0
          {% endfor %}
          {% if leat_disable_deep_idle | bool %}
          w- /sys/devices/system/cpu/cpu*/power/pm_qos_resume_latency_us - - - - 10
          {% endif %}
          {% if leat_clock_source %}
          w- /sys/devices/system/clocksource/clocksource0/current_clocksource - - - - {{ leat_clock_source }}
          {% endif %}
      register: leat_governor
    - name: Apply the governor and the other settings of the cores
      ansible.builtin.command: systemd-tmpfiles --create /etc/tmpfiles.d/leat-governor.conf
      when: leat_governor is changed
      changed_when: true
    - name: Isolate them from the next boot on
      ansible.builtin.copy:
        dest: /etc/default/grub.d/leat.cfg
        mode: "0644"
        content: |
          {% set cores = leat_cores | join(',') %}
          GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX isolcpus={{ cores }} nohz_full={{ cores }} rcu_nocbs={{ cores }}"
          {% if leat_interrupt_cores %}
          {% set others = leat_interrupt_cores | join(',') %}
          GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX isolcpus=managed_irq,domain,{{ cores }} irqaffinity={{ others }}"
          {% endif %}
      register: leat_grub

- name: Update the boot loader; reboot this host afterwards # noqa: no-handler
  ansible.builtin.command: update-grub
  when: leat_iommu is changed or leat_grub is changed
  changed_when: true

# vfio-pci takes a card only if the IOMMU is on, so the first run may leave that to the next.
- name: Hand the cards to the node
  when: leat_net.kind == 'pci'
  vars:
    leat_cards: "{{ [leat_net.interface, leat_net.backup | default('')] | select | list }}"
  block:
    - name: Install driverctl
      ansible.builtin.apt: {name: driverctl}
    - name: Let the user leat open the cards' devices
      ansible.builtin.copy:
        dest: /etc/udev/rules.d/60-leat.rules
        mode: "0644"
        content: |
          {% for card in leat_cards %}
          SUBSYSTEM=="vfio", TEST=="/sys/kernel/iommu_groups/%k/devices/{{ card }}", OWNER="leat"
          SUBSYSTEM=="vfio", KERNEL=="noiommu-*", TEST=="/sys/kernel/iommu_groups/%n/devices/{{ card }}", OWNER="leat"
          SUBSYSTEM=="uio", KERNELS=="{{ card }}", OWNER="leat"
          {% endfor %}
      register: leat_rules
    - name: Apply the rules to cards that are bound already
      ansible.builtin.shell: >-
        udevadm control --reload && udevadm trigger --action=add --subsystem-match=vfio --subsystem-match=uio
      when: leat_rules is changed and leat_container.rc != 0
      changed_when: true
    - name: Bind each card to vfio-pci, unless it is an mlx5
      ansible.builtin.shell: |
        cd /sys/bus/pci/devices/{{ item | quote }} || exit 1
        grep -q '^0x02' class || { echo "this is no network card" >&2; exit 1; }
        [ "$(cat vendor)" != 0x15b3 ] || exit 0
        case $(basename "$(readlink driver)") in vfio-pci | *uio*) exit 0 ;; esac
        if [ ! -e iommu_group ] && ! grep -qs Y /sys/module/vfio/parameters/enable_unsafe_noiommu_mode; then
          echo waits
          exit 0
        fi
        udevadm control --reload && driverctl set-override {{ item | quote }} vfio-pci && echo bound
      loop: "{{ leat_cards }}"
      register: leat_bind
      changed_when: "'bound' in leat_bind.stdout"
    - name: Report the cards that wait for the IOMMU
      ansible.builtin.debug:
        msg: "The IOMMU is off, so a card is not bound. Reboot this host, and run the playbook again."
      when: >-
        leat_bind.results | selectattr('stdout', 'defined') | selectattr('stdout', 'eq', 'waits') | list | length > 0
