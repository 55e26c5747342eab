name: DRBD lab
description: Runs a command beside DRBD hosts that replicate on this runner, without root, and keeps what tells why it failed
inputs:
  run:
    description: The command; 'udrbd lab exec alpha -- drbdadm status' reaches the hosts
    required: true
  hosts:
    description: How many hosts have disks
    default: '2'
  options:
    description: More words for 'udrbd lab run', such as --config my.conf
    default: ''
  artifacts:
    description: Folder for logs, events, status and configuration
    default: udrbd-lab
  artifact-name:
    description: Name of the upload; by default udrbd-lab-JOB-INDEX, so that each job of a matrix has its own
    default: ''
runs:
  using: composite
  steps:
    # The job's own Node stays as it is: udrbd's programs find theirs in runtime/.
    - name: Install udrbd
      shell: bash
      run: |
        cd "$GITHUB_ACTION_PATH"
        if node bin/check-node.cjs 2>/dev/null; then
          node=$(node --print process.execPath)
        else
          from=${NODEJS_ORG_MIRROR:-https://nodejs.org/dist}/latest-v26.x
          line=$(curl -fsSL --retry 3 "$from/SHASUMS256.txt" | grep -- "-linux-${RUNNER_ARCH,,}\.tar\.gz$")
          folder=$(mktemp -d -p "$RUNNER_TEMP")
          (cd "$folder" && curl -fsSLO --retry 3 "$from/${line##* }" && sha256sum --check --quiet <<<"$line" &&
            tar -xzf "${line##* }" --strip-components=1)
          node=$folder/bin/node
        fi
        install -D "$node" runtime/node
        PATH=${node%/*}:$PATH npm run --silent setup
        echo "$PWD/bin" >>"$GITHUB_PATH"
    - name: Run the command in a lab
      shell: bash
      env:
        LAB_COMMAND: ${{ inputs.run }}
        LAB_HOSTS: ${{ inputs.hosts }}
        LAB_OPTIONS: ${{ inputs.options }}
        LAB_ARTIFACTS: ${{ inputs.artifacts }}
      run: |
        udrbd lab run --hosts "$LAB_HOSTS" $LAB_OPTIONS --artifacts "$LAB_ARTIFACTS" -- bash -eo pipefail -c "$LAB_COMMAND"
    - name: Keep what tells why
      if: failure()
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact-name || format('udrbd-lab-{0}-{1}', github.job, strategy.job-index) }}
        path: ${{ inputs.artifacts }}
